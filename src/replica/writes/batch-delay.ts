/**
 * Delays the leader's next batch while only lease renewals wait, because a batch for each renewal would be costly. The
 * whole queue has one delay. `renewal-wait.ts` decides how long a single renewal may wait. Upholds E8.
 *
 * Example, with a `renewalGapMs` of 1,000:
 * - 0 ms: the leader proposes a batch.
 * - 200 ms: a renewal arrives. The next batch is delayed until 1,000 ms.
 * - 300 ms: a renewal arrives that may wait only until 800 ms. The delay now ends then.
 * - 500 ms: a put arrives and ends the delay. Its batch takes both renewals along.
 */
import type { Instant } from "../../support/brand.ts";
import { limits } from "../../support/limits.ts";
import type { Step } from "../step.ts";

export class BatchDelay {
  /** When the delay ends. Null if there is none. */
  #endsAt: number | null = null;
  #lastBatchAt = -Infinity;

  /** The latest time until which a new renewal may wait. It never prolongs the wait of the commands before it. */
  latestEnd(othersWait: boolean): number {
    if (othersWait) return this.#endsAt ?? -Infinity;
    return this.#lastBatchAt + limits.renewals.renewalGapMs;
  }

  /** @param time at most `latestEnd`. A time that is not in the future delays nothing. */
  endAt(time: number): void {
    this.#endsAt = time;
  }

  endNow(): void {
    this.#endsAt = null;
  }

  batchProposed(now: Instant): void {
    this.#lastBatchAt = now;
    this.endNow();
  }

  /** True if the next batch must still wait. The replica is then woken when the delay ends. */
  holdsBack(step: Step): boolean {
    if (this.#endsAt === null || this.#endsAt <= step.now) return false;
    step.wakeBy(this.#endsAt);
    return true;
  }
}
