/**
 * A client that looks the service up through any region and calls one of the instances that it finds. It knows which
 * instances live, and measures how long healthy ones are missing and dead ones are returned.
 */
import { pause } from "../clients/pause.ts";
import { service, type Instance, type Instances } from "./instances.ts";

const everyMs = 200;
const timeLimitMs = 1_000;

export interface Measured {
  lookups: number;
  calls: number;
  /** Calls that no instance answered. */
  failedCalls: number;
  /** The longest time for which a healthy instance was missing, in ms. */
  missingMs: number;
  /** The longest time after its death at which a region that was up all the time returned a dead instance, in ms. */
  deadMs: number;
  /** The longest time after the end of the fault at which any region returned one, in ms. */
  deadAfterMs: number;
  readonly missing: Set<string>;
}

export const nothingMeasured = (): Measured => ({
  lookups: 0,
  calls: 0,
  failedCalls: 0,
  missingMs: 0,
  deadMs: 0,
  deadAfterMs: 0,
  missing: new Set(),
});

export class Caller {
  measured = nothingMeasured();
  /** The regions that a fault concerns. */
  away: readonly string[] = [];
  /** When the fault ended. Null while it lasts. */
  endedAt: number | null = null;
  /** The instances in the last answer of each region. */
  readonly found = new Map<string, ReadonlySet<string>>();
  readonly #instances: Instances;
  readonly #gateways: ReadonlyMap<string, string>;
  /** Since when each missing instance was missing, by region and name. */
  readonly #missingSince = new Map<string, number>();
  #ending = false;
  readonly #loops: readonly Promise<void>[];

  constructor(instances: Instances, gateways: ReadonlyMap<string, string>) {
    this.#instances = instances;
    this.#gateways = gateways;
    this.#loops = [...gateways.keys()].map(async (region) => this.#run(region));
  }

  async stop(): Promise<void> {
    this.#ending = true;
    await Promise.all(this.#loops);
  }

  async #run(region: string): Promise<void> {
    for (let turn = 0; !this.#ending; turn += 1) {
      await this.#lookUp(region, turn);
      await pause(everyMs);
    }
  }

  async #lookUp(region: string, turn: number): Promise<void> {
    const calledAt = performance.now();
    // The answer must contain every instance that is healthy during the whole lookup.
    const established = this.#instances.all.filter((one) => one.deadSince === null && one.isKnown);
    const names = await this.#namesIn(region);
    if (names === null) return;
    this.found.set(region, names);
    const now = performance.now();
    const { measured } = this;
    measured.lookups += 1;
    for (const one of this.#instances.all) {
      if (one.deadSince === null && names.has(one.name)) one.isKnown = true;
      if (one.deadSince !== null && one.deadSince < calledAt && names.has(one.name)) {
        if (!this.away.includes(region)) measured.deadMs = Math.max(measured.deadMs, now - one.deadSince);
        const since = Math.max(one.deadSince, this.endedAt ?? now);
        measured.deadAfterMs = Math.max(measured.deadAfterMs, now - since);
      }
    }
    for (const one of established) this.#judge(region, one, names.has(one.name) || one.deadSince !== null, calledAt);
    const chosen = this.#instances.all.filter(({ name }) => names.has(name));
    const one = chosen[turn % Math.max(1, chosen.length)];
    if (one === undefined) return;
    measured.calls += 1;
    if (!(await isAnswered(one))) measured.failedCalls += 1;
  }

  #judge(region: string, { name }: Instance, isFound: boolean, at: number): void {
    const key = `${region} ${name}`;
    const since = this.#missingSince.get(key);
    if (isFound) {
      if (since !== undefined) this.measured.missingMs = Math.max(this.measured.missingMs, at - since);
      this.#missingSince.delete(key);
      return;
    }
    this.measured.missing.add(name);
    this.#missingSince.set(key, since ?? at);
    this.measured.missingMs = Math.max(this.measured.missingMs, at - (since ?? at) + everyMs);
  }

  /** Null if the region did not answer. */
  async #namesIn(region: string): Promise<ReadonlySet<string> | null> {
    try {
      const url = `${this.#gateways.get(region)}/services/${service}?consistency=local&limit=1000`;
      const response = await fetch(url, { signal: AbortSignal.timeout(timeLimitMs) });
      const { instances } = (await response.json()) as {
        readonly instances?: readonly { readonly instance: string }[];
      };
      return instances === undefined ? null : new Set(instances.map(({ instance }) => instance));
    } catch {
      return null;
    }
  }
}

async function isAnswered({ port }: Instance): Promise<boolean> {
  try {
    return (await fetch(`http://127.0.0.1:${port}/`, { signal: AbortSignal.timeout(timeLimitMs) })).ok;
  } catch {
    return false;
  }
}
