/**
 * What one time source has told us about the offset, which is its clock minus our monotonic clock.
 *
 * Each answer gives an interval that contains the offset: from t3 - t4 to t2 - t1. The offset lies in all of these
 * intervals, so their intersection is narrower than each. Our clock drifts, so an older interval is first widened by
 * the possible drift since its answer. That is what `grown` does with a `rate`: the limits of the drift, in ms per ms.
 *
 * The answers also go into NTP's clock filter, which rates how noisy the source is. A round is one burst of questions
 * to all sources. Never reads a clock: `now` is our monotonic clock, in ms.
 */
import type { Answer, TimeFailure } from "../answer.ts";
import { dispersionOf } from "../exchange.ts";
import { defaultSettings } from "../settings.ts";
import { causalityInterval, halfWidth, intersection, middle, noShift, shifted, widened } from "./causality.ts";
import type { Interval } from "./causality.ts";
import { ClockFilter } from "./clock-filter.ts";
import { Pacing } from "./pacing.ts";
import { grown, type Aged } from "./rate.ts";
import { rootDistance } from "./root-distance.ts";

const secondMs = 1000;
/** The number of measurements kept. Older ones have grown too wide to narrow the intersection. */
const maxMeasurements = 32;
/** NTP's stratum for a source that has not told the time yet. */
const unsynchronisedStratum = 16;
/** Masks for the bits of `#reach`. */
const lastEightRounds = 0b1111_1111;
const lastThreeRounds = 0b111;

/** The interval of the offset from one answer, and the number of the round in which it arrived. */
interface Measurement extends Aged {
  readonly round: number;
}

/** The offset that one round has measured. It is used for the estimate, not for the bounds. */
export interface RoundOffset {
  readonly offset: number;
  /** The uncertainty of `offset`, without the error that the source admits for its own clock. */
  readonly radius: number;
}

export class EstimatedSource {
  readonly name: string;
  /** When the source may be asked. */
  readonly pacing = new Pacing();
  readonly #filter: ClockFilter;
  /** The resolution of our clock. */
  readonly #ownTickMs: number;
  /** How long a measurement is used. Our clock's rate is assumed to be steady for no longer than this. */
  readonly #maxAgeMs: number;
  /** Newest first. */
  #measurements: readonly Measurement[] = [];
  #round = 0;
  #hasAnswered = false;
  /** NTP's reach register: one bit for each round with a question, set if the source answered. The newest is lowest. */
  #reach = 0;
  /**
   * What the newest answer said about the source's own clock. It is wrong by at most rootDelay / 2 + rootDispersion.
   */
  #reported = { rootDelay: 0, rootDispersion: 0, stratum: unsynchronisedStratum, leap: 0 };

  constructor(name: string, ownTickMs: number, maxAgeMs = defaultSettings.steadyMs / 2) {
    this.name = name;
    this.#ownTickMs = ownTickMs;
    this.#maxAgeMs = maxAgeMs;
    this.#filter = new ClockFilter(ownTickMs, secondMs);
  }

  /** NTP's leap indicator, which announces a leap second. */
  get leap(): number {
    return this.#reported.leap;
  }

  /** NTP's stratum: how many steps the source is away from a reference clock. */
  get stratum(): number {
    return this.#reported.stratum;
  }

  /** Whether the source has answered in the current round. */
  get hasAnswered(): boolean {
    return this.#hasAnswered;
  }

  // --- the events of a round ---

  /** Begins a round. @param isUrgent true while the time is unknown. @returns whether the source is asked in it. */
  begin(now: number, isUrgent = false): boolean {
    this.#round += 1;
    this.#hasAnswered = false;
    if (!this.pacing.beginRound(now, isUrgent)) return false;
    this.#reach = (this.#reach << 1) & lastEightRounds;
    return true;
  }

  /**
   * Records a valid answer.
   * @param assumedRate the limits of our clock's drift that hold without any measurement.
   * @param rate the narrower limits that earlier rounds have measured.
   * @param shift how far our clock's offset may have jumped during the exchange, as in a short sleep.
   */
  answer(answer: Answer, assumedRate: Interval, rate: Interval, shift = noShift): void {
    const { t1, t4, tickMs, rootDelayMs, rootDispersionMs, stratum, leap } = answer;
    this.#reported = { rootDelay: rootDelayMs, rootDispersion: rootDispersionMs, stratum, leap };

    // The timestamps limit the offset at some instant of the exchange. Add the possible drift from then until t4.
    const measured = shifted(causalityInterval(answer, { own: this.#ownTickMs, theirs: tickMs }), shift);
    const roundTripMs = t4 - t1 + this.#ownTickMs;
    const low = measured.low + Math.min(0, assumedRate.low) * roundTripMs;
    const high = measured.high + Math.max(0, assumedRate.high) * roundTripMs;
    this.#store({ low, high, at: t4, round: this.#round }, rate);

    const dispersion = dispersionOf(this.#ownTickMs, tickMs, roundTripMs);
    this.#filter.add({ offset: middle(measured), delay: measured.high - measured.low, dispersion, at: t4 });

    this.#hasAnswered = true;
    this.#reach |= 1;
    this.pacing.noteAnswer();
  }

  /**
   * If an older measurement contradicts the newer ones, a clock has jumped since. It is dropped, with all before it.
   */
  #store(newest: Measurement, rate: Interval): void {
    const all = [newest, ...this.#measurements].slice(0, maxMeasurements);
    let common: Interval | null = newest;
    let consistent = 0;
    for (const measurement of all) {
      common = intersection(common, grown(measurement, rate, newest.at));
      if (common === null) break;
      consistent += 1;
    }

    this.#measurements = all.slice(0, consistent);
    if (consistent < all.length) this.#filter.clear();
  }

  /** Records a question that gave no time. @param pollMs the current pause between rounds. */
  failure(failure: TimeFailure, now: number, pollMs: number): void {
    switch (failure.type) {
      case "denied":
        this.pacing.noteDenied();
        return;
      case "rate":
        this.pacing.noteRateLimit(now, failure.retryAfterMs, pollMs);
        return;
      case "refused":
        // The source admits that it does not know the time, so its earlier answers are doubtful too.
        if (failure.reason === "unsynchronised") this.reset();
        return;
      case "lost":
    }
  }

  /**
   * Ends a round. After three silent rounds the source's quality begins to fall. After eight, its answers are dropped.
   */
  end(wasAsked: boolean): void {
    if (!wasAsked || this.#hasAnswered) return;
    this.pacing.noteMissedRound();
    if ((this.#reach & lastThreeRounds) === 0) this.#filter.miss();
    if (this.#reach === 0) this.reset();
  }

  /** Drops all measurements. */
  reset(): void {
    this.#measurements = [];
    this.#filter.clear();
  }

  /** Our clock's offset may have jumped by an amount within `by`. Widens all measurements by that much. */
  shift(by: Interval): void {
    this.#measurements = this.#measurements.map((measurement) => shifted(measurement, by));
    this.#filter.clear();
  }

  // --- the results ---

  /**
   * For the bounds: where the true time minus our clock lies, if this source is honest. Null without recent answers.
   */
  interval(now: number, rate: Interval): Interval | null {
    const common = this.#intersect(this.#measurements, now, rate);
    const { rootDelay, rootDispersion } = this.#reported;
    return common === null ? null : widened(common, rootDelay / 2 + rootDispersion);
  }

  /**
   * For the estimate: the offset according to this round's answers alone. Null if there are none.
   * @param slope the most likely drift, give or take `slopeError`.
   */
  roundOffset(now: number, slope: number, slopeError: number): RoundOffset | null {
    const rate = { low: slope - slopeError, high: slope + slopeError };
    const ofThisRound = this.#measurements.filter(({ round }) => round === this.#round);
    const common = this.#intersect(ofThisRound, now, rate);
    return common === null ? null : { offset: middle(common), radius: halfWidth(common) };
  }

  /**
   * For weighing the sources: how much the offsets scatter (jitter), and their largest possible error (root distance).
   */
  quality(now: number, slope: number): { readonly jitter: number; readonly distance: number } | null {
    const filtered = this.#filter.read(now, slope);
    if (filtered === null) return null;
    return { jitter: filtered.jitter, distance: rootDistance(this.#reported, filtered, now, secondMs) };
  }

  /** Intersects the measurements from the newest on, until one is too old or contradicts the newer ones. */
  #intersect(measurements: readonly Measurement[], now: number, rate: Interval): Interval | null {
    let common: Interval | null = null;
    for (const measurement of measurements) {
      if (now - measurement.at > this.#maxAgeMs) break;
      const current = grown(measurement, rate, now);
      const narrowed: Interval | null = common === null ? current : intersection(common, current);
      if (narrowed === null) break;
      common = narrowed;
    }
    return common;
  }
}
