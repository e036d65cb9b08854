/** What a gateway has seen of one replica's answers. `stages/answer-wait.ts` concludes from it when one is late. */
import { Patience } from "../../../src/support/timing/patience.ts";

export class AnswerTimes {
  /** The recent answer times of small requests, by their kind. */
  readonly patience = { write: new Patience(), read: new Patience(), local: new Patience() } as const;
  /** False if the replica runs a version before 0.6.0. */
  givesSignsOfLife = true;
  /** When the replica last sent an answer or a sign of life to this gateway. */
  heardAt = -Infinity;
  /** True if the replica has failed to answer in time, and has sent nothing since. It probably still hangs. */
  isMissing = false;
  /** True if its region was late in another namespace, and the replica has not been probed (`suspects.ts`). */
  isSuspect = false;
  /** When an answer of the replica became late, if it has sent nothing since. */
  missedAt = -Infinity;
  /** When the replica last completed a write of this gateway. */
  wroteAt = -Infinity;
  readonly #largeCalls = new Set<{ readonly bytes: number; readonly until: number }>();

  heard(now: number): void {
    [this.heardAt, this.isMissing, this.missedAt] = [now, false, -Infinity];
    this.isSuspect = false;
  }

  /** Counts a large call as unanswered. @returns a function to call when it has ended. */
  beginLargeCall(now: number, bytes: number, timeoutMs: number): () => void {
    this.#forgetEnded(now);
    const call = { bytes, until: now + timeoutMs };
    this.#largeCalls.add(call);
    return () => void this.#largeCalls.delete(call);
  }

  unansweredBytes(now: number): number {
    this.#forgetEnded(now);
    let sum = 0;
    for (const { bytes } of this.#largeCalls) sum += bytes;
    return sum;
  }

  /** If the request that made a call was cancelled, the end of that call is never reported. */
  #forgetEnded(now: number): void {
    for (const call of this.#largeCalls) if (call.until < now) this.#largeCalls.delete(call);
  }
}
