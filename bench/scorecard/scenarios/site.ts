/** A deployment under steady traffic, and the scenario that measures it. */
import { Deployment, testedCommitMs, type Layout } from "../../../test/sim/gray/deployment.ts";
import type { Call } from "../../../test/sim/gray/quiet-app.ts";
import type { GatewayNode } from "../../../test/sim/nodes/gateway-node.ts";
import { hubOf } from "../../../test/support/cities.ts";
import type { HttpAnswer } from "../../../test/support/gateway/http.ts";
import type { Figures } from "../comparison.ts";
import { sum } from "../statistics.ts";
import { timesByKind, type Scenario, type TimedCall } from "./scenario.ts";

/** A request fails if it has no response after this time, in ms. */
const patienceMs = 9_000;

interface SiteOptions {
  readonly layout?: Layout;
  readonly leader?: string;
  /** Each request reaches a gateway that remembers nothing. */
  readonly hasNewGateways?: boolean;
  /** The mean time until a write is durable. */
  readonly commitMs?: number;
}

export class Site extends Deployment {
  readonly calls: TimedCall[] = [];

  /** The first write has made `leader` lead. Links have some jitter. */
  static async deployed(seed: number, options: SiteOptions = {}): Promise<Site> {
    const { layout = "cities", leader = "wnam", hasNewGateways = false, commitMs = testedCommitMs } = options;
    const site = new Site(layout, seed, commitMs);
    site.noiseMs = () => site.world.between(0, commitMs / 5);
    // These two layouts do not have the round trips of cities.
    if (layout !== "worldwide" && layout !== "near") site.#useGatewaysInCities(hasNewGateways);

    await site.prepare(async () => site.put(leader), 3_000);
    return site;
  }

  /** Gateways in cities have production's limits. Those of regions take two writes for several. */
  #useGatewaysInCities(areNew: boolean): void {
    const { cluster } = this;
    const warm = new Map<string, GatewayNode>();
    cluster.gateway = (region) => {
      const gateway = warm.get(region) ?? cluster.newGatewayIn(hubOf(region), region);
      if (!areNew) warm.set(region, gateway);
      return gateway;
    };
  }

  /** Begins `work`, and lets `ms` pass. @throws {Error} unless it has succeeded by then. */
  async prepare(work: () => Promise<unknown>, ms: number): Promise<void> {
    let hasEnded = false;
    this.driver.begin(async () => {
      await work();
      hasEnded = true;
    });
    await this.world.run(ms);
    if (!hasEnded || this.failures > 0) throw new Error("a request of the preparation has failed");
  }

  /** Sends a request of the public API. 404 is the answer for an open decision, so it is no failure. */
  async request(region: string, { path, ...init }: Call): Promise<void> {
    const request = new Request(`http://127.0.0.1${path}`, init);
    const gateway = this.cluster.gateway(region);
    const heard = await this.driver.hear<HttpAnswer>((tell) => gateway.fetch(request, tell), patienceMs);
    const isAnswered = heard?.type === "answer" && (heard.answer.status < 300 || heard.answer.status === 404);
    if (!isAnswered) this.failures += 1;
  }

  async record(kind: string, call: () => Promise<void>): Promise<void> {
    const timed: TimedCall = { kind, at: this.world.now, endedAt: null };
    this.calls.push(timed);
    await call();
    timed.endedAt = this.world.now;
  }

  /** Begins a call about every `gapMs`, whether or not the last one has ended. @param call gets its number, from 1. */
  every(gapMs: number, kind: string, call: (count: number) => Promise<void>): void {
    const { world, driver } = this;
    const begin = (count: number): void => {
      world.after(world.between(0.5, 1.5) * gapMs, () => begin(count + 1));
      driver.begin(async () => this.record(kind, async () => call(count)));
    };
    world.after(world.between(0, gapMs), () => begin(1));
  }

  /** Lets `ms` pass. @returns the times of the calls that have begun meanwhile, and what they have cost. */
  async observe(ms: number): Promise<Figures> {
    const firstCall = this.calls.length;
    const before = this.#totals();
    await this.world.run(ms);
    const after = this.#totals();

    const calls = this.calls.slice(firstCall);
    return {
      ...timesByKind(calls, this.world.now),
      "calls for each": (after.calls - before.calls) / calls.length,
      "rows for each": (after.rows - before.rows) / calls.length,
      failures: after.failures - before.failures,
      ballots: after.ballots - before.ballots,
    };
  }

  #totals(): Readonly<Record<"calls" | "rows" | "failures" | "ballots", number>> {
    const { queues, objects } = this.cluster;
    const rows = sum(objects.map(({ sql }) => sql.changes));
    return { calls: queues.calls, rows, failures: this.failures, ballots: this.takeovers.length };
  }
}

/** Starts clients that never stop. */
export type Traffic = (site: Site) => void;

export function writers(regions: readonly string[], gapMs: number): Traffic {
  return (site) => {
    for (const region of regions) site.every(gapMs, "put", async () => site.put(region));
  };
}

export function readers(regions: readonly string[], gapMs: number): Traffic {
  return (site) => {
    for (const region of regions) site.every(gapMs, "get", async () => site.get(region));
  };
}

export const writersAndReaders = (regions: readonly string[], gapMs: number): readonly Traffic[] => [
  writers(regions, gapMs),
  readers(regions, gapMs),
];

/** Each of these writers begins its next put as soon as the last one has ended. */
export function busyWriters(regions: readonly string[], inEachRegion: number): Traffic {
  return (site) => {
    for (const region of regions) {
      const put = async (): Promise<void> => site.record("put", async () => site.put(region));
      for (let writer = 0; writer < inEachRegion; writer += 1) site.repeat(2, put);
    }
  };
}

export function requests(region: string, gapMs: number, callOf: (count: number) => Call): Traffic {
  return (site) => site.every(gapMs, "request", async (count) => site.request(region, callOf(count)));
}

export const proposals = (region: string, gapMs: number): Traffic =>
  requests(region, gapMs, (count) => ({ method: "PUT", path: `/decisions/d${count}`, body: "v" }));

export interface Plan extends SiteOptions {
  /** Stores what the traffic reads. */
  readonly prepare?: (site: Site) => Promise<unknown>;
  readonly traffic: readonly Traffic[];
  /** How long the traffic runs before the fault and the measurement begin. */
  readonly warmUpMs?: number;
  readonly fault?: (site: Site) => void;
  readonly measuredMs: number;
}

export function underTraffic({ prepare, traffic, warmUpMs = 2_000, fault, measuredMs, ...options }: Plan): Scenario {
  return async (seed) => {
    const site = await Site.deployed(seed, options);
    if (prepare !== undefined) await site.prepare(async () => prepare(site), 2_000);

    for (const start of traffic) start(site);
    await site.world.run(warmUpMs + site.world.between(0, 300));

    fault?.(site);
    return site.observe(measuredMs);
  };
}
