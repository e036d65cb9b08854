/**
 * Decides which instances calls avoid (SPEC S17). An instance is avoided after a failed connection, a timeout, or five
 * gateway statuses in a row. Any other response ends that. The method and the path of a call do not matter.
 */
import { Lru } from "../../support/memory/lru.ts";
import { pauseAfter } from "../../support/timing/back-off.ts";
import type { InstanceJson } from "../json-types.ts";

type Located = Pick<InstanceJson, "address" | "port">;

/** The failures of an instance since its last response without a gateway status. */
interface Streak {
  gatewayStatuses: number;
  timesAvoided: number;
  avoidedUntil: number;
  /** The timeout of a trial call. */
  triedUntil: number;
}

/** How long an address is avoided after its first failure, in ms. The time doubles with each failure. */
const firstAvoidedMs = 5_000;
const mostAvoidedMs = 60_000;
/** Envoy's outlier detection has the same default. */
const gatewayStatusesInARow = 5;
/** As many as the instances of the largest service. */
const rememberedAddresses = 20_000;

/** A proxy sends these statuses for a dead instance. A live one may send them too, so the caller gets the response. */
export const isGatewayStatus = (status: number): boolean =>
  (status >= 502 && status <= 504) || (status >= 520 && status <= 530);

/** Identifies a process. An id does not, because a new process may take over the id of a dead one. */
export const placeOf = ({ address, port }: Located): string => `${address}:${port}`;

export class Failures {
  readonly #streaks = new Lru<Streak>(rememberedAddresses);

  /** @param extraMs lengthens the time for which a failed instance is avoided. */
  isAvoided(instance: Located, extraMs = 0): boolean {
    const streak = this.#streaks.size === 0 ? null : this.#streaks.get(placeOf(instance));
    if (streak === null || streak.timesAvoided === 0) return false;
    return performance.now() < Math.max(streak.avoidedUntil + extraMs, streak.triedUntil);
  }

  /**
   * Keeps other calls away from an instance that was avoided, while one call tries it again.
   * @returns true for such a trial.
   */
  noteAttempt(instance: Located, timeoutMs: number): boolean {
    const streak = this.#streaks.get(placeOf(instance));
    if (streak === null || streak.timesAvoided === 0) return false;
    streak.triedUntil = performance.now() + Math.min(timeoutMs, mostAvoidedMs);
    return true;
  }

  noteResponse(instance: Located, status: number): void {
    if (!isGatewayStatus(status)) return this.#streaks.delete(placeOf(instance));
    const streak = this.#streakOf(instance);
    streak.gatewayStatuses += 1;
    streak.triedUntil = -Infinity;
    if (streak.gatewayStatuses >= gatewayStatusesInARow) this.noteFailure(instance);
  }

  /** @returns false if the failure was known. Many calls fail together, and they count as one failure. */
  noteFailure(instance: Located): boolean {
    const streak = this.#streakOf(instance);
    const now = performance.now();
    if (now < streak.avoidedUntil) return false;
    if (now > streak.avoidedUntil + mostAvoidedMs) streak.timesAvoided = 0;
    streak.avoidedUntil = now + pauseAfter(streak.timesAvoided, firstAvoidedMs, mostAvoidedMs);
    streak.triedUntil = -Infinity;
    streak.timesAvoided += 1;
    return true;
  }

  #streakOf(instance: Located): Streak {
    const empty = { gatewayStatuses: 0, timesAvoided: 0, avoidedUntil: -Infinity, triedUntil: -Infinity };
    const streak = this.#streaks.get(placeOf(instance)) ?? empty;
    this.#streaks.set(placeOf(instance), streak);
    return streak;
  }
}
