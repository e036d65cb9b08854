/**
 * Makes a request fail between two of its steps: starting with one call to an object, all its calls fail for a while.
 * Message loss alone rarely causes this, because the gateway tries another replica.
 */
export interface Interruption {
  /** The first call that fails, counted from 1. */
  readonly at: number;
  /** `refused`: the call fails at once without reaching the object. `unanswered`: the object's reply is lost. */
  readonly how: "refused" | "unanswered";
  readonly forMs: number;
}

/** The calls of one request. */
export class Steps {
  readonly #interruption: Interruption | null;
  #calls = 0;
  #until: number | null = null;

  constructor(interruption: Interruption | null) {
    this.#interruption = interruption;
  }

  /** @returns how the current call fails, or null if it succeeds. */
  next(now: number): Interruption["how"] | null {
    if (this.#interruption === null) return null;
    const { at, how, forMs } = this.#interruption;
    this.#calls += 1;
    if (this.#calls < at) return null;
    this.#until ??= now + forMs;
    return now < this.#until ? how : null;
  }
}
