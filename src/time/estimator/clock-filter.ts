/**
 * The clock filter (RFC 5905, section 10): keeps the last eight samples of one source and uses the one with the least
 * delay. The others determine its jitter and dispersion. Pure. Works in any unit of time; `second` converts the RFC's
 * limits.
 *
 * Jitter is the root mean square, sqrt(sum / (n-1)), as in ntpd. The RFC's text puts 1/(n-1) outside of the root, and
 * its reference code does not divide.
 */
import { frequencyTolerance } from "../exchange.ts";

const stages = 8;

export interface Sample {
  readonly offset: number;
  readonly delay: number;
  readonly dispersion: number;
  /** When the sample was taken, by our monotonic clock. */
  readonly at: number;
}

export interface Filtered {
  readonly offset: number;
  readonly delay: number;
  readonly dispersion: number;
  readonly jitter: number;
  /** When the chosen sample was taken. */
  readonly at: number;
}

export class ClockFilter {
  readonly #maxDispersion: number;
  readonly #precision: number;
  /** The last samples, newest first. Null for a poll without an answer. */
  #samples: readonly (Sample | null)[] = [];
  #lastUsed = -Infinity;

  /** @param precision the smallest measurable jitter. @param second the length of a second in the caller's unit. */
  constructor(precision: number, second = 1) {
    this.#precision = precision;
    this.#maxDispersion = 16 * second;
  }

  clear(): void {
    this.#samples = [];
    this.#lastUsed = -Infinity;
  }

  /** @returns the chosen sample, or null if it was returned before. */
  add(sample: Sample): Filtered | null {
    this.#samples = [sample, ...this.#samples].slice(0, stages);
    const best = this.read(sample.at);
    if (best === null || best.at <= this.#lastUsed) return null;
    this.#lastUsed = best.at;
    return best;
  }

  /** Records polls without an answer: an empty sample replaces the oldest one. */
  miss(): void {
    this.#samples = [null, ...this.#samples].slice(0, stages);
  }

  /**
   * The chosen sample, aged to `now`.
   * @param slope the known change of the offset per unit of time, which must not count as jitter. RFC 5905 needs none,
   *   because it adjusts the clock that it measures with. Ours is never adjusted.
   */
  read(now: number, slope = 0): Filtered | null {
    const aged = this.#samples
      .filter((sample) => sample !== null)
      .map(({ offset, delay, dispersion, at }) => ({
        offset: offset + slope * (now - at),
        delay,
        dispersion: Math.min(this.#maxDispersion, dispersion + frequencyTolerance * (now - at)),
        at,
      }))
      .sort((a, b) => a.delay - b.delay || b.at - a.at);
    const [best] = aged;
    if (best === undefined) return null;
    let dispersion = 0;
    for (let i = 0; i < stages; i += 1) dispersion += (aged[i]?.dispersion ?? this.#maxDispersion) / 2 ** (i + 1);
    const squares = aged.reduce((sum, { offset }) => sum + (best.offset - offset) ** 2, 0);
    const jitter = Math.max(this.#precision, aged.length > 1 ? Math.sqrt(squares / (aged.length - 1)) : 0);
    return { offset: best.offset, delay: best.delay, dispersion, jitter, at: best.at };
  }
}
