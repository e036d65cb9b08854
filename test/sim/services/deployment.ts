/** A simulated deployment with Checkers and the default settings. Its regions can be suspended, and clients use only HTTP. */
import { oldestPeerSemantics } from "../../../src/store/shared/semantics.ts";
import { objectName, type Transport } from "../../../workers/adapters/port.ts";
import type { RequestContext } from "../../../workers/context.ts";
import { standbysOf } from "../../../workers/features/services/checkers.ts";
import type { LocationHint } from "../../../workers/config.ts";
import { answerHttp, followHttp, type HttpAnswer } from "../../support/gateway/http.ts";
import { Network } from "../network.ts";
import { AcceptorNode } from "../nodes/acceptor-node.ts";
import { GatewayNode } from "../nodes/gateway-node.ts";
import type { Wire } from "../nodes/replica-instance.ts";
import { ReplicaNode } from "../nodes/replica-node.ts";
import { faultFree } from "../swarm.ts";
import type { World } from "../world.ts";
import { CheckerNode, type Targets } from "./checker-node.ts";
import { Region } from "./region.ts";

/** A region with its objects. */
export interface Site {
  readonly name: string;
  readonly process: Region;
  readonly acceptor: AcceptorNode;
  readonly replica: ReplicaNode;
  readonly gateway: GatewayNode;
  /** Its own Checker first, then its standbys for other regions. */
  readonly checkers: readonly CheckerNode[];
}

export interface Call {
  readonly method: string;
  readonly path: string;
  readonly body?: object;
}

const tuning = { expiryGuard: { percent: 85, atLeast: 10, holdTtls: 3 } };
const ignore = (): void => undefined;

export class Deployment {
  readonly world: World;
  readonly network: Network;
  readonly regions: readonly LocationHint[];
  readonly sites: readonly Site[];
  /** The requests of clients, and those of them that succeeded. */
  readonly requests = { operations: 0, answered: 0 };

  constructor(world: World, regions: readonly LocationHint[], targets: Targets) {
    this.world = world;
    this.regions = regions;
    const networkConditions = {
      loss: 0,
      duplication: 0,
      delayMs: world.pick([1, 10, 40]),
      jitterMs: world.pick([0, 5]),
    };
    this.network = new Network(world, regions, networkConditions);
    this.sites = regions.map((name) => this.#build(name, targets));
  }

  #build(name: string, targets: Targets): Site {
    const { regions } = this;
    const process = new Region(this.world);
    const { world } = process;
    const wires = {
      acceptor: this.#wire(({ acceptor }, message, answer) => acceptor.receive(message, answer)),
      peer: this.#wire(({ replica }, message, answer) => replica.fromPeer(message, answer)),
    };
    const isolate = (): GatewayNode =>
      new GatewayNode(world, name, regions, {
        call: (from, port, { region: to }, message, answer, onAlive) => {
          const sign = onAlive && ((nextMs: number) => this.#carry(to, from, () => onAlive(nextMs)));
          const client = this.#wire(({ replica }, text, reply) => replica.fromClient(text, reply, sign));
          (port === "client" ? client : wires.acceptor)(from, to, message, answer);
        },
      });
    const own = { namespace: "default", region: name };
    const covered = regions.filter((other) => standbysOf(regions, other).includes(name));
    const contextOf = this.#contextOf.bind(this);
    return {
      name,
      process,
      acceptor: new AcceptorNode(world, name, { confirmMs: 0 }, ignore),
      replica: new ReplicaNode(world, name, { ...faultFree, regions }, wires, tuning, ignore),
      gateway: isolate(),
      checkers: [own, ...covered.map((standbyFor) => ({ ...own, standbyFor }))].map(
        (address) => new CheckerNode(address, { world, isolate: isolate(), targets, contextOf }),
      ),
    };
  }

  site(region: string): Site {
    const site = this.sites.find(({ name }) => name === region);
    if (site === undefined) throw new Error(`${region} is not a region of this deployment`);
    return site;
  }

  #carry(from: string, to: string, deliver: () => void): void {
    this.network.carry(from, to, () => this.site(to).process.run(deliver));
  }

  #wire(receive: (site: Site, message: string, answer: (reply: string | null) => void) => void): Wire {
    const sentBy = (region: string, text: string): string =>
      this.site(region).process.isOld ? text.replace(/"knows":\d+/, `"knows":${oldestPeerSemantics}`) : text;
    return (from, to, message, answer) => {
      const reply = (text: string | null): void =>
        this.#carry(to, from, () => answer(text === null ? null : sentBy(to, text)));
      this.#carry(from, to, () => receive(this.site(to), sentBy(from, message), reply));
    };
  }

  /** A request context that is valid until the isolate restarts. */
  #contextOf(isolate: GatewayNode): RequestContext {
    const found: RequestContext[] = [];
    // The request never ends: the limit of `waitUntil` does not apply to a Durable Object.
    isolate.serve(async (context) => new Promise(() => void found.push(context)), ignore);
    const [context] = found;
    if (context === undefined) throw new Error("an isolate starts its work at once");
    // As in production, only the requests of clients wake objects (L37).
    return this.#withCheckers(isolate.region, { ...context, wakesObjects: false });
  }

  #withCheckers(from: string, context: RequestContext): RequestContext {
    const call: Transport["call"] = async (port, address, payload, timeoutMs) =>
      new Promise((resolve) => {
        context.after(timeoutMs, () => resolve(null));
        const wire = this.#wire(({ checkers }, message, answer) => {
          const checker = checkers.find((one) => objectName(one.address) === objectName(address));
          if (port === "checker") checker?.arm(message, () => answer("{}"));
          else if (port === "checker-status") checker?.status(answer);
          // Clocks and data centres are not simulated here.
          else answer(null);
        });
        // The context's timer does not fire if the caller has restarted.
        wire(from, address.region, payload, (reply) => context.after(0, () => resolve(reply)));
      });
    const transport: Transport = {
      call: async (port, ...rest) =>
        port === "acceptor" || port === "client" ? context.transport.call(port, ...rest) : call(port, ...rest),
    };
    return { ...context, config: { ...context.config, subrequests: 1000 }, transport };
  }

  /** Kills the region's process, or starts it. */
  setUp({ process, acceptor, replica, gateway, checkers }: Site, up: boolean): void {
    process.up = up;
    acceptor.up = up;
    if (up) acceptor.restart();
    replica.setUp(up);
    gateway.restart();
    for (const checker of checkers) checker.restart(up);
  }

  // --- clients ---

  async sleep(ms: number): Promise<null> {
    return new Promise((resolve) => {
      this.world.after(ms, () => {
        this.world.stir();
        resolve(null);
      });
    });
  }

  /** Starts a client. Its error ends the run. */
  spawn(client: () => Promise<unknown>): void {
    this.sleep(0)
      .then(client)
      .catch((error: unknown) => this.world.fail(error));
  }

  /** @returns null if the connection is refused or breaks. There is no timeout. */
  async fetch(region: string, { method, path, body }: Call): Promise<HttpAnswer | null> {
    const sent =
      body === undefined ? {} : { body: JSON.stringify(body), headers: { "content-type": "application/json" } };
    const request = new Request(`http://localhost${path}`, { method, ...sent });
    const answer = await this.#serve(region, async (context) => answerHttp(context, request));
    this.requests.operations += 1;
    if (answer !== null && answer.status < 300) this.requests.answered += 1;
    this.world.show(() => `http ${region} ${method} ${path} > ${answer?.status} ${answer?.text.slice(0, 120).trim()}`);
    return answer;
  }

  /** Reads a stream until it ends or breaks. */
  async follow(region: string, path: string, each: (text: string) => void): Promise<void> {
    await this.#serve(region, async (context) => followHttp(context, new Request(`http://localhost${path}`), each));
  }

  async #serve<T>(region: string, work: (context: RequestContext) => Promise<T>): Promise<T | null> {
    const { process, gateway } = this.site(region);
    return new Promise((resolve) => {
      process.run(() => {
        this.world.stir();
        if (!process.up) return resolve(null);
        return gateway.serve(
          async (context) => work(this.#withCheckers(region, context)),
          (received) => {
            this.world.stir();
            resolve(received?.type === "answer" ? received.answer : null);
          },
        );
      });
    });
  }
}
