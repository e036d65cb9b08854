/**
 * Notices that a replica's clock is stale (SPEC T5). The platform never lets the clock pass the time of a timer that
 * has not run. After a pause, a request may be handled before that timer, and would get a timestamp or an age from
 * before the pause. Only the sender's clock can show this.
 */
import { limits } from "../../../src/support/limits.ts";

export class StaleClock {
  /** The largest recent lead of a sender's clock while no timer was due. A lead of this size delays no request. */
  #usual = { aheadMs: 0, at: 0 };

  /**
   * @param sentAt the sender's clock. Of the requests of a peer, only forwarded commands carry it.
   * @returns by how much this clock may be held back, in ms. 0 if the request can be handled now.
   */
  behindMs(sentAt: number | undefined, now: number, isTimerDue: boolean): number {
    if (sentAt === undefined) return 0;
    const aheadMs = Math.max(0, sentAt - now);

    // Only a due timer can hold the clock back. The part of the lead that is not usual is then the missing time.
    if (isTimerDue) {
      const unusualMs = aheadMs - this.#usual.aheadMs;
      return unusualMs > limits.store.staleClockMs ? Math.min(unusualMs, limits.store.staleClockMaxMs) : 0;
    }

    // This clock is up to date, so the lead is an ordinary difference between two machines.
    const isUsualOutdated = Math.abs(now - this.#usual.at) > limits.store.usualClockLeadMs;
    if (aheadMs >= this.#usual.aheadMs || isUsualOutdated) this.#usual = { aheadMs, at: now };
    return 0;
  }
}
