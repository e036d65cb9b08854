/** What the parts of one run share: a simulated cluster, its programs, and the faults of their links. */
import { Synod } from "../../../src/client/index.ts";
import { RandomStream } from "../../support/random-stream.ts";
import { Cluster } from "../cluster.ts";
import { ClientProcess } from "../library/client-process.ts";
import { Link, type LinkConditions } from "../library/link.ts";
import type { PushTarget } from "../nodes/sim-pusher.ts";
import { faultFree } from "../swarm.ts";
import { World } from "../world.ts";

export interface Program {
  readonly process: ClientProcess;
  readonly synod: Synod;
  readonly fetch: Link["fetch"];
}

const noWatchers = { onAcceptorStep: () => undefined, onReplicaStep: () => undefined };

export class Town {
  readonly world: World;
  readonly rng: RandomStream;
  readonly cluster: Cluster;
  hasFaults = true;
  /** The app's first code passes a wrong option. */
  deployment: "wrong" | "mended" = "wrong";
  pushTarget: PushTarget = async () => ({ type: "released" });
  readonly #links: LinkConditions = {
    faults: ["response-lost", "response-reset", "response-doubled"],
    chance: 0.03,
    lasting: 0,
    doubled: [],
  };

  constructor(seed: number) {
    this.world = new World(seed);
    this.rng = new RandomStream(seed + 2 ** 28);
    const pushTarget: PushTarget = async (...args) => this.pushTarget(...args);
    this.cluster = new Cluster(this.world, faultFree, { pushTarget }, noWatchers);
  }

  heal(): void {
    this.hasFaults = false;
    this.#links.chance = 0;
  }

  /** Starts a process with the real library. An error of `main` ends the run. */
  start(name: string, main: (program: Program) => Promise<void>): Program {
    const stream = (): RandomStream => new RandomStream(this.rng.whole(1, 2 ** 31));
    const process = new ClientProcess(this.world, name, stream());
    const { fetch } = new Link(this.cluster, process, this.#links, stream());
    const program = { process, fetch, synod: new Synod("http://synod", { fetch, timeout: 120 }) };
    process.receive(0, () => void main(program).catch((error: unknown) => this.world.fail(error)));
    return program;
  }
}
