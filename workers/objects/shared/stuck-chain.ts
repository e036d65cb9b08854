/**
 * Restarts an object whose chain of calls has not ended with its alarm (SPEC W2). An alarm should begin a new chain, but
 * Cloudflare does not promise that. If it does not, the platform refuses each call of the object until a restart.
 */
import { isTooDeep } from "../../adapters/refused-calls.ts";

export class StuckChain {
  readonly #restart: (error: unknown) => void;
  #isInAlarmChain = false;

  constructor(restart: (error: unknown) => void) {
    this.#restart = restart;
  }

  rang(): void {
    this.#isInAlarmChain = true;
  }

  /** A call has reached the object. Its chain may really be long. */
  called(): void {
    this.#isInAlarmChain = false;
  }

  /** A call leaves. @returns the receiver of its error, which can arrive after a later alarm. */
  leaving(): (error: unknown) => void {
    const isInAlarmChain = this.#isInAlarmChain;
    return (error) => {
      if (isInAlarmChain && isTooDeep(error)) this.#restart(error);
    };
  }
}
