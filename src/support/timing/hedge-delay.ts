/**
 * The hedge delay (SPEC L25): how long a gateway or a replica waits for an answer before a copy of the request takes
 * another way. It is a little more than the longest recent answer time. The first copy stays open, so an answer that
 * was only late makes the next wait longer. No safety rule depends on it.
 */
import { limits } from "../limits.ts";

/** The recent answer times of one receiver, from which `hedgeDelayMs` computes the delay. */
export class AnswerTimes {
  #longestMs = 0;
  #answeredAt = -Infinity;
  #answers = 0;

  /** The longest recent answer time in ms. Null without a recent answer, because the objects may have to start again. */
  longestMs(now: number): number | null {
    return now - this.#answeredAt < limits.log.recentAnswerMs ? this.#longestMs : null;
  }

  /** The longest answer time that was recent at the last answer, however long ago that was. */
  get lastMs(): number {
    return this.#longestMs;
  }

  /**
   * @param missedMs the wait that a late answer has missed. Such an answer about doubles the wait. Counted in full, one
   * long pause would delay the next takeover for long.
   */
  answered(now: number, tookMs: number, missedMs: number): void {
    this.#answers = this.longestMs(now) === null ? 1 : this.#answers + 1;
    // The first answer may include the start of objects and connections, so the second one replaces it.
    const kept = this.#answers > 2 ? 0.5 ** (Math.max(0, now - this.#answeredAt) / limits.log.recentAnswerMs) : 0;
    this.#longestMs = Math.max(Math.min(tookMs, 1.5 * missedMs), kept * this.#longestMs);
    this.#answeredAt = now;
  }
}

/** The wait for an answer that has recently taken up to `longestMs`. */
export function hedgeDelayMs(longestMs: number): number {
  const { silenceMinMs, silenceMaxMs, silenceFactor, silenceMarginMs } = limits.log;
  return Math.min(silenceMaxMs, Math.max(silenceMinMs, Math.ceil(silenceFactor * longestMs) + silenceMarginMs));
}

/** The further wait while `bytes` are unanswered. The receiver must work through them, and other regions send as many. */
export const workMs = (bytes: number, regions: number): number =>
  Math.floor((bytes * regions) / limits.log.workBytesPerMs);
