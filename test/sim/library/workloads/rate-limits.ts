/** Programs that take permits of the same rate limits, with and without reserves. They check K11 and K12 in true time. */
import { limits } from "../../../../src/support/limits.ts";
import { violated } from "../../violated.ts";
import type { Program, Stage, Workload } from "../stage.ts";

/** An allowed call. Its permits were handed out between these two true times. */
interface Allowed {
  readonly began: number;
  readonly ended: number;
  readonly cost: number;
}

/** `large` needs more entries than a row has. */
const named = {
  small: { limit: 4, per: 3 },
  large: { limit: 60, per: 8 },
  reserved: { limit: 12, per: 12, reserve: 6 },
} as const;
type Name = keyof typeof named;

export const rateLimits = (stage: Stage): Workload => new RateLimits(stage);

class RateLimits implements Workload {
  readonly #stage: Stage;
  readonly #allowed: Readonly<Record<Name, Allowed[]>> = { small: [], large: [], reserved: [] };

  constructor(stage: Stage) {
    this.#stage = stage;
    for (const name of Object.keys(named) as readonly Name[])
      for (const at of [0, 1]) stage.start(`${name}${at}`, async (program) => this.#run(program, name));
  }

  awaited(): readonly [string, string] | null {
    const { healedAt } = this.#stage;
    const stuck = Object.entries(this.#allowed).find(([, calls]) => !calls.some(({ began }) => began > healedAt));
    return stuck === undefined ? null : ["liveness", `no call of the limit ${stuck[0]} was allowed`];
  }

  async #run(program: Program, name: Name): Promise<void> {
    const { rng, synod, link } = program;
    const { world } = this.#stage;
    let requests = 0;
    link.onRequest = (body) => {
      requests += 1;
      if (body.split('"name"').length > 2) world.count("limit-calls-shared");
    };
    const call = async (): Promise<void> => {
      const [began, before, cost] = [world.now, requests, rng.pick([1, 1, 1, 2])];
      const result = await program.call("limit", async () => synod.limit(name, { ...named[name], cost }));
      if (result instanceof Error) return;
      world.count(`limit-${result.allowed ? "allowed" : "refused"}${requests === before ? "-locally" : ""}`);
      if (result.allowed) this.#check(name, { began, ended: world.now, cost });
    };
    // Pauses leave reserved permits unused for a while, and the bursts after them use the permits late.
    for (; ; await program.sleep(0, name === "large" ? 300 : rng.pick([300, 1_500])))
      await Promise.all(Array.from({ length: rng.pick([1, 1, 3]) }, call));
  }

  /** The calls that lie wholly within an interval of `per` before the end of this call must not exceed the limit. */
  #check(name: Name, last: Allowed): void {
    const { limit, per } = named[name];
    const { world, cluster } = this.#stage;
    // Log time is in whole ms. It deviates from true time by as much as the clocks that it follows.
    const skewMs = cluster.swarm.clocks === "true" ? 2 : limits.store.maxSkewMs;
    const calls = this.#allowed[name];
    calls.push(last);
    const within = calls.filter(({ began }) => began > last.ended - per * 1000 + skewMs);
    const permits = within.reduce((sum, { cost }) => sum + cost, 0);
    if (permits === limit) world.count(`limit-${name}-reached`);
    if (permits > limit)
      violated(name === "reserved" ? "K12" : "K11", `${permits} permits of the limit ${limit} within ${per} s`);
  }
}
