/**
 * What one time source has told us about the offset, which is its clock minus our monotonic clock.
 *
 * A round is one burst of questions to all sources. We send a question at t1, the source receives it at t2 and replies at
 * t3, and we receive the answer at t4. Each answer is stored in two places:
 *
 * - The measurements give the bounds of the time. Each is an interval that contains the offset: from t3 - t4 to t2 - t1.
 *   The offset lies in all of them, so their intersection is narrower than each. Our clock drifts, so `grown` first
 *   widens an older interval by its age times a `rate`: the limits of the drift, in ms per ms.
 * - NTP's clock filter (`clock-filter.ts`) keeps the last eight answers, and rates the source's `quality`. That ranks and
 *   weighs the sources for the estimate. The filter has no part in `interval`, from which the bounds come.
 *
 * Never reads a clock: `now` is our monotonic clock, in ms.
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

/** NTP's constants are in seconds. The clock filter and `rootDistance` convert them to our ms with this factor. */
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
  /** How long a measurement is used: half of the time for which our clock's rate is assumed to be steady. */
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
   * @param assumedRate the limits of our clock's drift that hold without any measurement: by default 200 ppm.
   * @param rate the narrower limits that earlier rounds have measured.
   * @param shift how far our clock's offset may have jumped during the exchange, as in a short sleep.
   */
  answer(answer: Answer, assumedRate: Interval, rate: Interval, shift = noShift): void {
    const { t1, t4, tickMs, rootDelayMs, rootDispersionMs, stratum, leap } = answer;
    this.#reported = { rootDelay: rootDelayMs, rootDispersion: rootDispersionMs, stratum, leap };

    // The timestamps limit the offset at some instant of the exchange. Add the possible drift from then until t4. The
    // result is stored, and may outlive the measured `rate`. The wider `assumedRate` always holds, and costs little here:
    // 0.02 ms on each side for a round trip of 100 ms.
    const measured = shifted(causalityInterval(answer, { own: this.#ownTickMs, theirs: tickMs }), shift);
    const roundTripMs = t4 - t1 + this.#ownTickMs;
    const low = measured.low + Math.min(0, assumedRate.low) * roundTripMs;
    const high = measured.high + Math.max(0, assumedRate.high) * roundTripMs;

    // Older measurements are compared across minutes. There, the narrower `rate` reveals smaller contradictions.
    this.#store({ low, high, at: t4, round: this.#round }, rate);

    // NTP's dispersion is the error of this answer from both clocks' resolutions, and from drift during the exchange.
    const dispersion = dispersionOf(this.#ownTickMs, tickMs, roundTripMs);
    this.#filter.add({ offset: middle(measured), delay: measured.high - measured.low, dispersion, at: t4 });

    this.#hasAnswered = true;
    this.#reach |= 1;
    this.pacing.noteAnswer();
  }

  /**
   * Adds a measurement. If an older one contradicts the newer ones, a clock has jumped since. That one is dropped, with
   * all before it.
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

  /** Ends a round. @param wasAsked what `begin` has returned. */
  end(wasAsked: boolean): void {
    if (!wasAsked) return;
    if (this.#hasAnswered) return this.pacing.noteAnsweredRound();
    this.pacing.noteMissedRound();

    // From the third silent round in a row, `miss` pushes a blank into the filter, and its oldest answer drops out.
    // That lowers the source's quality. After eight silent rounds, all its measurements are dropped.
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
