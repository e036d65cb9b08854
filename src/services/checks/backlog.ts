/**
 * The due checks of a Checker that wait for a connection. Each result frees a connection, and searching all checks for
 * its successor would take quadratic time. So while many wait, the scheduler takes the next ones from here. Never reads
 * a clock.
 */
import { limits } from "../../support/limits.ts";
import { inOrder, type Contender } from "./connections.ts";

/** With up to this many waiting checks, each step searches all checks again. */
const fewChecks = 32;

export class Backlog<Entry extends Contender> {
  /** The next one is last. */
  readonly #quick: Entry[];
  readonly #slow: readonly Entry[];
  /** After this time, checks that have become due since must get their place. */
  readonly #validUntil: number;

  /** @returns null if the checks are too few. */
  static of<Entry extends Contender>(due: readonly Entry[], now: number): Backlog<Entry> | null {
    return due.length > fewChecks ? new Backlog(inOrder(due, now), now) : null;
  }

  private constructor(ordered: readonly Entry[], now: number) {
    this.#quick = ordered.filter(({ isSlow }) => !isSlow).toReversed();
    this.#slow = ordered.filter(({ isSlow }) => isSlow);
    this.#validUntil = now + limits.services.checkTickMs;
  }

  /** @returns more checks than one step can start, or null if the scheduler must search all checks again. */
  next(isDue: (entry: Entry) => boolean, now: number): readonly Entry[] | null {
    const quick = this.#quick;
    quick.length = quick.findLastIndex(isDue) + 1;
    if (quick.length <= fewChecks || now >= this.#validUntil) return null;
    const slow = this.#slow.values().filter(isDue).take(limits.services.checksAtOnce);
    return [...quick.slice(-fewChecks).filter(isDue).toReversed(), ...slow];
  }
}
