/** Warns once when the clock of `synod.clock()` begins to fail, because no caller sees its errors (SPEC G38). */
import type { Conclusion } from "../../time/estimator/estimator.ts";
import type { SynodError } from "../error.ts";
import { warnOfFailure } from "../errors/warning.ts";

export class ClockWarnings {
  /** The last error of the current round. */
  #error: SynodError | null = null;
  /** The warnings since the last successful round. Null before the first one, because `synod.clock()` then throws. */
  #warned: Set<string> | null = null;
  readonly #unconfirmed: (reason: string) => string;

  /** @param unconfirmed gives the message for a round that has failed although its requests have succeeded. */
  constructor(unconfirmed: (reason: string) => string) {
    this.#unconfirmed = unconfirmed;
  }

  requestFailed(error: SynodError): void {
    this.#error = error;
  }

  roundEnded(round: Conclusion): void {
    const error = this.#error;
    this.#error = null;
    if (round.type === "steered") {
      this.#warned = new Set();
      return;
    }
    // A refusal needs the user's action, so an earlier warning about the network must not hide it.
    const subject = error?.retryable === false ? "the clock's request was refused" : "the clock could not measure";
    if (this.#warned === null || this.#warned.has(subject)) return;
    this.#warned.add(subject);
    warnOfFailure(subject, error ?? this.#unconfirmed(round.reason));
  }
}
