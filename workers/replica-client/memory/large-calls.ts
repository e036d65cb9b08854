/** Counts the bytes of a gateway's large calls that one replica has not answered yet. They delay its other answers. */
export class LargeCalls {
  readonly #calls = new Set<{ readonly bytes: number; readonly until: number }>();

  /** Counts a call as unanswered. @returns a function to call when it has ended. */
  begin(now: number, bytes: number, timeoutMs: number): () => void {
    this.#forgetTimedOut(now);
    const call = { bytes, until: now + timeoutMs };
    this.#calls.add(call);
    return () => void this.#calls.delete(call);
  }

  unansweredBytes(now: number): number {
    this.#forgetTimedOut(now);
    let sum = 0;
    for (const { bytes } of this.#calls) sum += bytes;
    return sum;
  }

  /** If the request that made a call was cancelled, the end of that call is never reported. */
  #forgetTimedOut(now: number): void {
    for (const call of this.#calls) if (call.until < now) this.#calls.delete(call);
  }
}
