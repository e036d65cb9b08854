/** Chooses the instance for a call, and remembers which addresses have failed (SPEC S17). */
import { Lru } from "../../support/memory/lru.ts";
import { pauseAfter } from "../../support/timing/back-off.ts";
import type { InstanceJson } from "../json-types.ts";

type Located = Pick<InstanceJson, "address" | "port">;
export type Test = (instance: InstanceJson) => boolean;

/** How long an address is avoided after its first failure, and at most, in ms. The time doubles with each failure. */
const [firstAvoidedMs, mostAvoidedMs] = [5_000, 60_000];
/** As many as the instances of the largest service. */
const rememberedAddresses = 20_000;

/** Identifies a process. An id does not, because a new process may take over the id of a dead one. */
export const placeOf = ({ address, port }: Located): string => `${address}:${port}`;

export class Failures {
  /** `until`: the end of the time that the last failure has caused. `triedUntil`: the timeout of a trial call. */
  readonly #failed = new Lru<{ readonly count: number; readonly until: number; triedUntil: number }>(
    rememberedAddresses,
  );

  isAvoided(instance: Located): boolean {
    const failed = this.#failed.size === 0 ? null : this.#failed.get(placeOf(instance));
    return failed !== null && performance.now() < Math.max(failed.until, failed.triedUntil);
  }

  /** @returns false if the failure was known. Many calls fail together, and they count as one failure. */
  noteFailure(instance: Located): boolean {
    const [last, now] = [this.#failed.get(placeOf(instance)), performance.now()];
    if (last !== null && now < last.until) return false;
    const count = last === null || now > last.until + mostAvoidedMs ? 0 : last.count + 1;
    const until = now + pauseAfter(count, firstAvoidedMs, mostAvoidedMs);
    this.#failed.set(placeOf(instance), { count, until, triedUntil: 0 });
    return true;
  }

  /** Keeps other calls away from an instance that has failed before, while one call tries it again. */
  noteAttempt(instance: Located, timeoutMs: number): void {
    const failed = this.#failed.get(placeOf(instance));
    if (failed !== null) failed.triedUntil = performance.now() + Math.min(timeoutMs, mostAvoidedMs);
  }

  noteSuccess(instance: Located): void {
    this.#failed.delete(placeOf(instance));
  }
}

const weightOf = ({ weights, status }: InstanceJson): number =>
  status === "passing" ? weights.passing : weights.warning;

/** What an instance needs to get traffic, the most important first. */
export const trafficTests: readonly Test[] = [
  ({ status }) => status !== "critical",
  ({ suspect }) => !suspect,
  (instance) => weightOf(instance) > 0,
];

/**
 * Draws an instance by weight from the nearest region. Before that, each test leaves out the instances that fail it,
 * unless none would remain.
 * @param instances the nearest first.
 */
export function choose(instances: readonly InstanceJson[], tests: readonly Test[]): InstanceJson | undefined {
  let left = instances;
  for (const test of tests) if (left.some(test)) left = left.filter(test);
  const near = left.filter(({ region }) => region === left[0]?.region);
  let drawn = Math.random() * near.reduce((sum, one) => sum + weightOf(one), 0);
  return near.find((one) => (drawn -= weightOf(one)) < 0) ?? near[0];
}
