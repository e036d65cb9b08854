/**
 * The estimator: computes the current time, and how wrong it can be, from the answers of several time sources.
 *
 * The problem. Our monotonic clock counts milliseconds, but does not know the time. We need its offset: the true time
 * minus our clock. An exchange with a source measures it with four timestamps: we send at t1, the source receives at t2
 * and replies at t3, and we receive at t4. There are three difficulties:
 * - Nobody knows how the round trip divides into the way there and the way back.
 * - A source may have a wrong clock.
 * - Our clock runs slightly fast or slow, so the offset drifts. It jumps if the machine sleeps.
 *
 * The method. All sources are asked from time to time, which is called a round. `conclude` then takes these steps:
 * 1. No message arrives before it is sent, so the offset lies between t3 - t4 and t2 - t1. Each source thus gives an
 *    interval (`source.ts`).
 * 2. Keep the offsets that lie in the intervals of more than half of the sources (`select.ts`). NTP calls the sources
 *    that agree "truechimers", and the others "falsetickers".
 * 3. Compare that interval with the one from earlier rounds (`agreement.ts`). Usually they overlap, and their common
 *    part is the new agreed interval. Otherwise further rounds must confirm the new time.
 * 4. Average the truechimers' offsets (`round-offset.ts`), and fit a line through the recent rounds (`trend.ts`). That
 *    gives the most likely offset, and how fast it drifts.
 * 5. Steer the virtual clock towards that offset, so that the time shown does not go back (`virtual-clock.ts`).
 *
 * `read` returns two results. The bounds, `earliest` and `latest`, are the agreed interval, widened by the possible
 * drift since the round. They hold if most sources are as accurate as they claim, and our clock drifts no more than
 * `rate.ts` assumes. The estimate is the virtual clock. It is only a best guess, and always lies within the bounds.
 *
 * Called by the synchroniser. Never reads a clock: `now` is the caller's reading of our monotonic clock, in ms.
 */
import { refusalOfAnswer, type Answer, type TimeFailure } from "../answer.ts";
import type { Reading, Refusal, StatusReason } from "../reading.ts";
import type { TimeSettings } from "../settings.ts";
import { VirtualClock, type Correction } from "../virtual-clock.ts";
import { Agreement } from "./agreement.ts";
import { causalityInterval, halfWidth, hull, intersection, middle, widened, type Interval } from "./causality.ts";
import { assumedRate } from "./rate.ts";
import { combinedOffset } from "./round-offset.ts";
import { select } from "./select.ts";
import { EstimatedSource, type RoundOffset } from "./source.ts";
import { Trend } from "./trend.ts";

/**
 * The result of one round of a `SynodClock`, as `onRound` receives it. A round is one poll of all time sources. The
 * type is `steered` if the round has succeeded, and `refused` if it has failed.
 */
export type Conclusion =
  | {
      readonly type: "steered";
      /** How the round has changed the clock's estimate. */
      readonly correction: Correction;
      /** The names of the sources that agree on the time. */
      readonly truechimers: readonly string[];
      /** The names of the sources that have responded, but disagree with the majority. */
      readonly falsetickers: readonly string[];
      /** How far the measured time was from the time that the clock had predicted, in milliseconds. */
      readonly miss: number;
      /** The uncertainty of this round's measurement, in milliseconds. */
      readonly radius: number;
      /** The number of recent rounds from which the clock has computed its estimate. */
      readonly samples: number;
    }
  | { readonly type: "refused"; readonly reason: Refusal };

/** What the sources say at the end of a round, if more than half of them agree. */
interface Majority {
  readonly interval: Interval;
  readonly truechimers: readonly EstimatedSource[];
  readonly falsetickers: readonly EstimatedSource[];
}

/** Whether this reason makes the bounds unknown. After a lesser one, such as lost answers, they still hold. */
const voidsBounds = (reason: StatusReason | null): boolean =>
  reason === "disrupted" || reason === "contradiction" || reason === "panic" || reason === "void";

const unknown = { earliest: -Infinity, latest: Infinity } as const;

export class Estimator {
  readonly sources: readonly EstimatedSource[];
  readonly #settings: TimeSettings;
  readonly #agreement: Agreement;
  readonly #trend: Trend;
  #virtualClock: VirtualClock;
  /** True from a call of `disrupt` until the next successful round. */
  #isDisrupted = false;
  /** What has gone wrong since the last successful round, or null. */
  #problem: StatusReason | null = "not-started";
  /** This long after the last successful round, the status becomes `free-running`. */
  #overdueAfterMs = Infinity;

  constructor(names: readonly string[], settings: TimeSettings) {
    // The bounds assume that our clock's rate is steady for `steadyMs`, by default 2 hours. A round uses measurements
    // that are up to 1 hour old. Its bounds then hold for up to `settings.lifeMs`, by default the other hour.
    const maxMeasurementAgeMs = settings.steadyMs / 2;
    this.sources = names.map((name) => new EstimatedSource(name, settings.ownTickMs, maxMeasurementAgeMs));
    this.#settings = settings;
    this.#virtualClock = new VirtualClock(settings);
    this.#trend = new Trend(settings);
    this.#agreement = new Agreement(settings, this.#trend);
  }

  // --- collecting answers ---

  /**
   * Records one answer of a round.
   * @param pollMs the current pause between rounds.
   * @param shift how far our clock's offset may have jumped since the question was sent.
   * @returns why the answer was not used, or null.
   */
  answer(source: EstimatedSource, answer: Answer, pollMs: number, shift: Interval): TimeFailure | null {
    const reason = refusalOfAnswer(answer);
    if (reason === null) {
      source.answer(answer, assumedRate(this.#settings), this.#trend.rateLimitsAt(answer.t4), shift);
      return null;
    }

    const failure: TimeFailure = { type: "refused", reason };
    source.failure(failure, answer.t4, pollMs);
    return failure;
  }

  /** Our clock may have stood still for long, as in a sleep. The time is unknown until a round succeeds. */
  disrupt(): void {
    this.#isDisrupted = true;
    this.#problem = "disrupted";
    for (const source of this.sources) source.reset();
  }

  /** Our clock's offset may have jumped by a small amount within `by`. Widens every earlier interval by that much. */
  shift(by: Interval): void {
    for (const source of this.sources) source.shift(by);
    this.#agreement.shift(by);
    this.#trend.dropSamples();
  }

  // --- ending a round ---

  /**
   * Ends a round, with the steps at the top of this file.
   * @param overdueAfterMs if this round succeeds, the time within which the next success is expected.
   */
  conclude(now: number, overdueAfterMs: number): Conclusion {
    // Steps 1 and 2: find the interval on which most sources agree.
    const majority = this.#findMajority(now);
    if ("refusal" in majority) return this.#refuse(majority.refusal);
    const { truechimers, falsetickers } = majority;

    // Step 3: compare it with the earlier rounds.
    const agreed = this.#reconcile(majority.interval, now);
    if ("refusal" in agreed) return this.#refuse(agreed.refusal);
    const { low, high } = agreed;

    // A leap second moves the offset by a second, so the samples from before it no longer fit the line.
    const leapIndicators = truechimers.map(({ leap }) => leap);
    if (this.#agreement.trackLeap(leapIndicators, now + middle(agreed)) === "over") this.#trend.dropSamples();

    // Step 4: find the most likely offset within the interval.
    const measured = this.#measureOffset(truechimers, now);
    const { offset, predictionError } = this.#trend.add({ low, high, at: now, ...measured });

    // Step 5: steer the virtual clock.
    const target = { offset, slope: this.#trend.slope, below: offset - low, above: high - offset };
    const correction = this.#virtualClock.follow(this.#middleOfTick(now), target, this.#isDisrupted);

    // The virtual clock has its own limit of `panicMs`, and tests `offset`. Step 3 tested the middle of the round's
    // interval, so an error very near the limit can pass there and fail here. This refusal does not count towards the
    // four rounds of `#reconcile`. The trend keeps the sample, and the bounds are unknown until a round succeeds.
    if (correction === "panic") return this.#refuse("panic");

    this.#agreement.adopt({ low, high, at: now });
    this.#isDisrupted = false;
    this.#problem = null;
    this.#overdueAfterMs = overdueAfterMs;
    return {
      type: "steered",
      correction,
      truechimers: truechimers.map(({ name }) => name),
      falsetickers: falsetickers.map(({ name }) => name),
      miss: predictionError,
      radius: measured.radius,
      samples: this.#trend.sampleCount,
    };
  }

  #findMajority(now: number): Majority | { readonly refusal: Refusal } {
    const rateLimits = this.#trend.rateLimitsAt(now);
    const candidates = this.sources.flatMap((source) => {
      const interval = source.interval(now, rateLimits);
      return interval === null ? [] : [{ source, interval }];
    });
    const intervals = candidates.map(({ interval }) => interval);
    const selected = select(intervals, this.sources.length);
    if ("refusal" in selected) return selected;

    const sourcesAt = (positions: readonly number[]): readonly EstimatedSource[] =>
      positions.flatMap((position) => candidates[position]?.source ?? []);
    const truechimers = sourcesAt(selected.truechimers);
    // When the network is down, the intervals from earlier rounds still agree. Success needs at least one new answer.
    if (!truechimers.some(({ hasAnswered }) => hasAnswered)) return { refusal: "no-answers" };
    return { interval: selected.agreed, truechimers, falsetickers: sourcesAt(selected.falsetickers) };
  }

  /** @returns the interval to adopt, or a refusal if this round contradicts the known time and needs confirmation. */
  #reconcile(measured: Interval, now: number): Interval | { readonly refusal: Refusal } {
    // After a sleep, the earlier rounds say nothing about the offset, so there is nothing to compare with.
    if (this.#isDisrupted) {
      this.#forgetEarlierRounds();
      return measured;
    }

    // An error above `panicMs`, by default 1,000 s, is called a panic. The virtual clock would refuse it for ever, so
    // it is detected here, where four rounds in a row can confirm it.
    const clock = this.#virtualClock;
    const isFarOff = clock.started && Math.abs(now + middle(measured) - clock.read(now)) > this.#settings.panicMs;
    const comparison = this.#agreement.compare(measured, now, isFarOff);
    switch (comparison.type) {
      case "consistent":
        return comparison.interval;
      case "unconfirmed-jump":
        return { refusal: isFarOff ? "panic" : "contradiction" };
      case "confirmed-jump":
        this.#forgetEarlierRounds();
        // The virtual clock refuses an error above `panicMs`, so start a new one. Only here may the estimate go back.
        if (isFarOff) this.#virtualClock = new VirtualClock(this.#settings);
        return comparison.interval;
    }
  }

  #forgetEarlierRounds(): void {
    this.#agreement.forgetJumpAndLeap();
    this.#trend.reset();
  }

  #measureOffset(truechimers: readonly EstimatedSource[], now: number): RoundOffset {
    const combined = combinedOffset(truechimers, now, this.#trend.slope, this.#trend.slopeError);
    if (combined !== null) return combined;

    // A small jump of our clock (`shift`) after the round's last answer clears the sources' clock filters. The sources
    // then still have intervals, but no quality by which to average their offsets. So this round has measured no likely
    // offset, and the middle of the known interval stands in. Any value is safe: it does not affect the agreed interval.
    const known = this.#agreement.intervalAt(now);
    if (known !== null) return { offset: middle(known), radius: halfWidth(known) };

    // No interval is known either, so return a placeholder. `shift` has dropped the other samples, so there is no line,
    // and `Trend.add` just clamps the 0 into this round's interval. In later fits, the infinite radius gives it no weight.
    return { offset: 0, radius: Infinity };
  }

  #refuse(reason: Refusal): Conclusion {
    // If a round without answers follows a sleep, the bounds must stay unknown. So only a reason that voids the bounds
    // replaces an earlier problem.
    const isFirstProblem = this.#problem === null || this.#problem === "not-started";
    if (isFirstProblem || voidsBounds(reason)) this.#problem = reason;
    return { type: "refused", reason };
  }

  // --- reading the time ---

  read(now: number): Reading {
    const estimate = this.#virtualClock.started ? this.#virtualClock.read(this.#middleOfTick(now)) : null;
    const validity = this.#agreement.validity;
    if (estimate === null || validity === null) {
      return { ...unknown, estimate, status: "unknown", voidAfter: -Infinity, reason: this.#problem };
    }

    const ageMs = now - validity.since;
    const voidAfter = estimate + validity.lifeMs - ageMs;
    const offset = this.#agreement.intervalAt(now);
    const reason = offset === null ? "void" : this.#statusReason(ageMs);
    if (offset === null || voidsBounds(reason)) return { ...unknown, estimate, status: "unknown", voidAfter, reason };

    // Our clock may be up to a tick past `now`. During a gradual correction, the estimate may lie outside the interval.
    // The bounds are extended to cover both.
    const trueTime = { low: now + offset.low, high: now + this.#settings.ownTickMs + offset.high };
    const { low, high } = hull(trueTime, { low: estimate, high: estimate });
    const status = reason === null ? "synchronised" : "free-running";
    return { earliest: low, latest: high, estimate, status, voidAfter, reason };
  }

  /**
   * Why the status is not `synchronised`. A failed round shows only once a success is overdue, or if it voids the
   * bounds.
   */
  #statusReason(ageMs: number): StatusReason | null {
    if (voidsBounds(this.#problem)) return this.#problem;
    return ageMs > this.#overdueAfterMs ? (this.#problem ?? "missed-rounds") : null;
  }

  /**
   * Our clock rounds down to its resolution, a tick, so the middle of the tick is the best guess for `now`. Reading and
   * steering must use the same instant. Otherwise a correction could change a time that a caller has already read.
   */
  #middleOfTick(now: number): number {
    return now + this.#settings.ownTickMs / 2;
  }

  // --- what the synchroniser needs to plan the next round ---

  /** True before the first successful round, and after a failed round or a disruption. */
  get hasProblem(): boolean {
    return this.#problem !== null;
  }

  /** Whether a single answer lies wholly outside the agreed interval, even with the error that its source admits. */
  isContradictedBy(answer: Answer): boolean {
    const known = this.#agreement.intervalAt(answer.t4);
    if (known === null || refusalOfAnswer(answer) !== null) return false;

    const measured = causalityInterval(answer, { own: this.#settings.ownTickMs, theirs: answer.tickMs });
    const sourceErrorMs = answer.rootDelayMs / 2 + answer.rootDispersionMs;
    return intersection(widened(measured, sourceErrorMs), known) === null;
  }

  /** How long the bounds stay known without another successful round, in ms. At most 0 while they are unknown. */
  knownFor(now: number): number {
    const validity = this.#agreement.validity;
    if (validity === null || voidsBounds(this.#problem)) return 0;
    return validity.since + validity.lifeMs - now;
  }

  /** How long until an announced leap second is over, in ms. Null if none is announced. */
  leapOverIn(now: number): number | null {
    const overAt = this.#agreement.leapOverAt;
    if (overAt === null || !this.#virtualClock.started) return null;
    return overAt - this.#virtualClock.read(now);
  }
}
