/**
 * The trend of the offset (the true time minus our monotonic clock) over the recent rounds. A quartz runs fast or slow
 * at a nearly constant rate, so the offsets lie near a straight line. The samples give two kinds of result:
 * - A best guess: the line that fits them (`regression.ts`). It gives the current offset and its slope, for the
 *   estimate.
 * - A guarantee: the lowest and the highest rate that their intervals allow (`rate.ts`). It widens the bounds.
 *
 * A rate or slope is the change of the offset in ms per ms. Called by the estimator. Never reads a clock.
 */
import type { TimeSettings } from "../settings.ts";
import { clamp, middle, type Interval } from "./causality.ts";
import { assumedRate, partsPerMillion, rateInterval, type Aged } from "./rate.ts";
import { mostSamples, regress, type Line, type Point } from "./regression.ts";

/** The result of one round: the agreed interval, the measured offset, and the uncertainty of that offset. */
export interface Sample extends Aged {
  readonly offset: number;
  readonly radius: number;
}

/** The slope is taken to be wrong by at most three standard deviations, which covers nearly all random errors. */
const slopeDeviations = 3;
/** A few samples can lie exactly on a line by chance, so the slope never counts as more exact than this. */
const leastSlopeError = 1 * partsPerMillion;
/** As in chrony, the standard deviation of the samples' radii is estimated as (median - least) / 0.7. */
const rangePerDeviation = 0.7;
/** Prevents a division by zero when most samples have the same radius. */
const leastDeviationMs = 1e-3;

export class Trend {
  readonly #settings: TimeSettings;
  /** One sample for each round in which the sources agreed, oldest first. */
  #samples: readonly Sample[] = [];
  /** Null while there are too few samples for a line. */
  #line: Line | null = null;
  #rateLimits: Interval;
  /** The best guess after the newest sample: the offset at the time `at`, and its slope. */
  #guess = { at: 0, offset: 0, slope: 0 };

  constructor(settings: TimeSettings) {
    this.#settings = settings;
    this.#rateLimits = assumedRate(settings);
  }

  get slope(): number {
    return this.#guess.slope;
  }

  /** How wrong `slope` may be. Without a line, the assumed drift stands in for the standard deviation. */
  get slopeError(): number {
    const deviation = this.#line?.slopeDeviation ?? this.#settings.driftPpm * partsPerMillion;
    return Math.max(leastSlopeError, slopeDeviations * deviation);
  }

  /** The number of samples on which the best guess is based. */
  get sampleCount(): number {
    return this.#line?.samples ?? this.#samples.length;
  }

  /** The lowest and the highest possible rate, as of the newest sample. */
  get rateLimits(): Interval {
    return this.#rateLimits;
  }

  /**
   * The limits of the rate at `now`. A quartz changes its rate with the temperature, so measured limits expire after
   * `lifeMs`. The wider limits of the setting `driftPpm` then apply again.
   */
  rateLimitsAt(now: number): Interval {
    return now - this.#guess.at <= this.#settings.lifeMs ? this.#rateLimits : assumedRate(this.#settings);
  }

  /**
   * Adds the result of a round.
   * @returns the most likely offset within the sample's interval, and how far the sample was from the previous line.
   */
  add(sample: Sample): { readonly offset: number; readonly predictionError: number } {
    const previous = this.#guess;
    const predicted = previous.offset + previous.slope * (sample.at - previous.at);
    const predictionError = this.#line === null ? 0 : Math.abs(sample.offset - predicted);

    this.#samples = [...this.#samples, sample].slice(-mostSamples);
    this.#rateLimits = rateInterval(this.#samples, this.#settings) ?? assumedRate(this.#settings);
    this.#line = regress(weightedPoints(this.#samples), sample.at);

    // There may be too few samples for a line. Two already limit the rate, so take the middle of those limits. A single
    // one says nothing about the rate, so keep the previous slope: the quartz is the same, even after a `reset`.
    const slopeWithoutLine = this.#samples.length > 1 ? middle(this.#rateLimits) : previous.slope;

    // The line is only a guess, so its slope and offset are kept within the guaranteed limits.
    const slope = clamp(this.#line?.slope ?? slopeWithoutLine, this.#rateLimits);
    const offset = clamp(this.#line?.intercept ?? sample.offset, sample);
    this.#guess = { at: sample.at, offset, slope };
    return { offset, predictionError };
  }

  /**
   * The offset has jumped a little, so old and new samples would not lie on one line. The rate limits stay until the next
   * sample.
   */
  dropSamples(): void {
    this.#samples = [];
    this.#line = null;
  }

  /** The offset has jumped for an unknown reason, so the measured rate limits are dropped too. */
  reset(): void {
    this.dropSamples();
    this.#rateLimits = assumedRate(this.#settings);
  }
}

/**
 * A round with slow round trips has a large radius, and should move the line less. As in chrony, the best sample gets
 * the `spread` 1, and every other sample 1 more for each standard deviation by which its radius is larger. The fit
 * weighs a sample with 1 / spread^2.
 */
function weightedPoints(samples: readonly Sample[]): readonly Point[] {
  const radii = samples.map(({ radius }) => radius).sort((a, b) => a - b);
  const least = radii[0] ?? 0;
  const median = radii[Math.floor(radii.length / 2)] ?? 0;
  const deviation = Math.max(leastDeviationMs, (median - least) / rangePerDeviation);
  return samples.map(({ at, offset, radius }) => ({ at, offset, spread: 1 + (radius - least) / deviation }));
}
