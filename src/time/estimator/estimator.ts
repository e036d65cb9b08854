/**
 * The estimator: combines the answers of several sources. `conclude` ends a round with the majority's interval, the
 * offset, the rate and a correction of the virtual clock, or with the reason why there is none. `read` returns the
 * current bounds. The bounds (`earliest`, `latest`) rest on intervals only: on causality, a majority of honest sources,
 * what they report about themselves, and assumptions A and B of `rate.ts`. The estimate (regression, virtual clock)
 * always lies inside them. An "agreement" is a round whose majority gave an interval. Never reads a clock.
 */
import { refusalOfAnswer, type Answer, type TimeFailure } from "../answer.ts";
import { causalityInterval, clamp, halfWidth, hull, intersection, middle, shifted, widened } from "./causality.ts";
import type { Interval } from "./causality.ts";
import { cluster, combine } from "./combine.ts";
import { acrossLeap, leapAfter, leapDeleted, leapInserted, type PendingLeap } from "../leap.ts";
import { assumedRate, grown, partsPerMillion, rateInterval, type Aged } from "./rate.ts";
import { mostSamples, regress, type Line, type Point } from "./regression.ts";
import { leapVote, select } from "./select.ts";
import type { Reading, Refusal, StatusReason } from "../reading.ts";
import type { TimeSettings } from "../settings.ts";
import { EstimatedSource } from "./source.ts";
import { VirtualClock, type Correction } from "../virtual-clock.ts";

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

/** The smallest uncertainty of the rate when the answers of one round are combined. */
const leastSkew = 1 * partsPerMillion;
const leastSpread = 1e-3;
/** How many consistent rounds in a row replace an earlier agreement that they contradict. */
const contradictionRounds = 2;
/** How many consistent rounds in a row replace an agreement that is wrong by more than `panicMs`. */
const panicRounds = 4;
/** When sources are ranked, one stratum counts as this many ms of root distance (RFC 5905, 11.2.2: MAXDIST). */
const stratumDistance = 1000;
/** A leap second counts as over after this time: the second itself, and one more for the sources' uncertainty. */
const leapOverMs = 2000;

interface Measurement extends Interval {
  readonly at: number;
  readonly offset: number;
  readonly radius: number;
}

/** Reasons for which the bounds are unknown. */
const voidingReasons: ReadonlySet<StatusReason> = new Set<StatusReason>([
  "disrupted",
  "contradiction",
  "panic",
  "void",
]);

const unbounded = { earliest: -Infinity, latest: Infinity } as const;

export class Estimator {
  readonly sources: readonly EstimatedSource[];
  readonly #settings: TimeSettings;
  #clock: VirtualClock;
  readonly #drift: Interval;
  #rate: Interval;
  #slope = 0;
  /** The estimated offset at `#learnedAt`. */
  #offset = 0;
  #learnedAt = 0;
  #line: Line | null = null;
  #agreed: Aged | null = null;
  /** An agreement that contradicts `#agreed`, and how many rounds in a row have confirmed it. */
  #pending: (Aged & { readonly rounds: number }) | null = null;
  /** One measurement for each round that reached an agreement, oldest first. */
  #history: readonly Measurement[] = [];
  #disrupted = false;
  #reason: StatusReason | null = "not-started";
  #leap: PendingLeap | null = null;
  /** How long after an agreement the next one is overdue, in ms. */
  #agreementTimeout = Infinity;

  constructor(names: readonly string[], settings: TimeSettings) {
    this.sources = names.map((name) => new EstimatedSource(name, settings.ownTickMs, settings.steadyMs / 2));
    this.#settings = settings;
    this.#clock = new VirtualClock(settings);
    this.#drift = assumedRate(settings);
    this.#rate = this.#drift;
  }

  /**
   * @param shift how far our clock's offset may have changed since the question was sent.
   * @returns why the answer was not used, or null.
   */
  answer(source: EstimatedSource, answer: Answer, pollMs: number, shift: Interval): TimeFailure | null {
    const reason = refusalOfAnswer(answer);
    if (reason === null) {
      source.answer(answer, this.#drift, this.#rateAt(answer.t4), shift);
      return null;
    }
    const failure: TimeFailure = { type: "refused", reason };
    source.failure(failure, answer.t4, pollMs);
    return failure;
  }

  /** The wall clock and the monotonic clock diverged. The latter may have stopped, so all measurements are dropped. */
  disrupt(): void {
    this.#disrupted = true;
    this.#reason = "disrupted";
    for (const source of this.sources) source.reset();
  }

  /** The offset of our monotonic clock may have changed by `by`, so every earlier measurement is that much wider. */
  shift(by: Interval): void {
    for (const source of this.sources) source.shift(by);
    if (this.#agreed !== null) this.#agreed = shifted(this.#agreed, by);
    if (this.#pending !== null) this.#pending = shifted(this.#pending, by);
    // Drop the regression line, because measurements from before and after the change do not lie on one line.
    this.#history = [];
    this.#line = null;
  }

  get doubtful(): boolean {
    return this.#reason !== null;
  }

  /** Whether a single answer excludes the agreed interval. Then a round should begin. */
  isContradictedBy(answer: Answer): boolean {
    const { ownTickMs } = this.#settings;
    const known = this.#known(answer.t4);
    if (known === null || refusalOfAnswer(answer) !== null) return false;
    const radius = answer.rootDelayMs / 2 + answer.rootDispersionMs;
    const reported = widened(causalityInterval(answer, { own: ownTickMs, theirs: answer.tickMs }), radius);
    return intersection(reported, known) === null;
  }

  /** How long the bounds stay known without another agreement, in ms. At most 0 while they are unknown. */
  knownFor(now: number): number {
    if (this.#agreed === null || (this.#reason !== null && voidingReasons.has(this.#reason))) return 0;
    return this.#agreed.at + this.#lifeOf(this.#agreed) - now;
  }

  /** The limits of our clock's rate. Measured limits expire after `lifeMs`. Then only `driftPpm` limits the rate. */
  #rateAt(now: number): Interval {
    return now - this.#learnedAt <= this.#settings.lifeMs ? this.#rate : this.#drift;
  }

  /** Ends a round. @param agreementTimeoutMs how long the next agreement may take. */
  conclude(now: number, agreementTimeoutMs: number): Conclusion {
    const rate = this.#rateAt(now);
    const answered = this.sources.flatMap((source) => {
      const interval = source.interval(now, rate);
      return interval === null ? [] : [{ source, interval }];
    });
    const selected = select(
      answered.map(({ interval }) => interval),
      this.sources.length,
    );
    if ("refusal" in selected) return this.#refuse(selected.refusal);
    const pick = (positions: readonly number[]): readonly EstimatedSource[] =>
      positions.flatMap((position) => answered[position]?.source ?? []);
    const truechimers = pick(selected.truechimers);
    // Answers of earlier rounds may complete a majority, but at least one must be new.
    if (!truechimers.some(({ answered }) => answered)) return this.#refuse("no-answers");
    const accepted = this.#accept({ ...selected.agreed, at: now }, now);
    if (typeof accepted === "string") return this.#refuse(accepted);
    this.#updateLeap(truechimers, now + middle(accepted));
    const measured = this.#measure(truechimers, now);
    const { miss, offset } = this.#learn({ ...accepted, at: now, ...measured }, now);
    const { low, high } = accepted;
    const target = { offset, slope: this.#slope, below: offset - low, above: high - offset };
    // Correct from half a tick after `now`, the instant that `read` uses. Otherwise a time already read could change.
    const correction = this.#clock.follow(now + this.#settings.ownTickMs / 2, target, this.#disrupted);
    if (correction === "panic") return this.#refuse("panic");
    this.#agreed = { low, high, at: now };
    this.#disrupted = false;
    this.#reason = null;
    this.#agreementTimeout = agreementTimeoutMs;
    return {
      type: "steered",
      correction,
      truechimers: truechimers.map(({ name }) => name),
      falsetickers: pick(selected.falsetickers).map(({ name }) => name),
      miss,
      radius: measured.radius,
      samples: this.#line?.samples ?? this.#history.length,
    };
  }

  #refuse(reason: Refusal): Conclusion {
    // Keep an earlier, more serious reason. For example, a round without answers must not replace `disrupted`.
    const weak = this.#reason === null || this.#reason === "not-started";
    if (weak || reason === "contradiction" || reason === "panic") this.#reason = reason;
    return { type: "refused", reason };
  }

  /** @returns the new interval, narrowed by the known one, or a refusal if it is an unconfirmed contradiction. */
  #accept(fresh: Aged, now: number): Interval | "contradiction" | "panic" {
    if (this.#disrupted) {
      this.#restart();
      return fresh;
    }
    const known = this.#known(now);
    const isFar = this.#clock.started && Math.abs(now + middle(fresh) - this.#clock.read(now)) > this.#settings.panicMs;
    const both = known === null ? fresh : intersection(fresh, known);
    if (both !== null && !isFar) {
      this.#pending = null;
      return both;
    }
    const before = this.#pending;
    const confirmed = before === null ? null : intersection(fresh, grown(before, this.#drift, now));
    const rounds = before === null || confirmed === null ? 1 : before.rounds + 1;
    this.#pending = { ...(confirmed ?? fresh), at: now, rounds };
    if (rounds < (isFar ? panicRounds : contradictionRounds)) return isFar ? "panic" : "contradiction";
    this.#restart();
    // A confirmed error above `panicMs` starts a new virtual clock. Only in this case may the estimate go back.
    if (isFar) this.#clock = new VirtualClock(this.#settings);
    return confirmed ?? fresh;
  }

  /** How long an agreement is valid in ms: `lifeMs`, or less if its interval grows beyond `maxRadiusMs` earlier. */
  #lifeOf(agreed: Aged): number {
    const { maxRadiusMs, lifeMs } = this.#settings;
    const spare = Math.max(0, maxRadiusMs - halfWidth(agreed));
    const growth = halfWidth(this.#rate);
    return growth > 0 ? Math.min(lifeMs, spare / growth) : lifeMs;
  }

  /** The agreed interval, grown until `now`. Null once the agreement has expired. */
  #known(now: number): Interval | null {
    if (this.#agreed === null || now - this.#agreed.at > this.#lifeOf(this.#agreed)) return null;
    const known = grown(this.#agreed, this.#rate, now);
    if (this.#leap === null) return known;
    // The interval is widened from the earliest instant at which the leap second may have happened.
    return now + known.high >= this.#leap.at ? acrossLeap(known, this.#leap) : known;
  }

  /** Drops all measurements, because the time or our monotonic clock has jumped. */
  #restart(): void {
    this.#pending = null;
    this.#history = [];
    this.#line = null;
    this.#rate = this.#drift;
    this.#leap = null;
  }

  #updateLeap(truechimers: readonly EstimatedSource[], unixMs: number): void {
    if (this.#leap !== null && unixMs < this.#leap.at + leapOverMs) return;
    if (this.#leap !== null) {
      // The leap second is over. Earlier measurements do not fit any more.
      this.#leap = null;
      this.#history = [];
      this.#line = null;
      return;
    }
    const vote = leapVote(truechimers.map(({ leap }) => leap));
    if (vote === leapInserted || vote === leapDeleted) this.#leap = { kind: vote, at: leapAfter(unixMs) };
  }

  #measure(truechimers: readonly EstimatedSource[], now: number): { readonly offset: number; readonly radius: number } {
    const skew = Math.max(leastSkew, 3 * (this.#line?.slopeDeviation ?? this.#settings.driftPpm * partsPerMillion));
    const words = truechimers
      .flatMap((source) => {
        const word = source.roundOffset(now, this.#slope, skew);
        const quality = source.quality(now, this.#slope);
        return word === null || quality === null ? [] : [{ ...word, ...quality, stratum: source.stratum }];
      })
      .sort((a, b) => (a.stratum - b.stratum) * stratumDistance + a.distance - b.distance);
    const [best, ...others] = cluster(words);
    // No agreeing source has answered in this round, so this uses the middle of the interval from older answers.
    if (best === undefined) {
      const known = this.#known(now);
      return known === null ? { offset: 0, radius: Infinity } : { offset: middle(known), radius: halfWidth(known) };
    }
    const { offset } = combine([best, ...others]);
    return { offset, radius: best.radius };
  }

  /** Estimates offset and rate from all measurements. The offset stays inside the agreed interval. */
  #learn(measured: Measurement, now: number): { readonly miss: number; readonly offset: number } {
    const predicted = this.#line === null ? null : this.#predicted(now);
    const miss = predicted === null ? 0 : Math.abs(measured.offset - predicted);
    this.#history = [...this.#history, measured].slice(-mostSamples);
    this.#rate = rateInterval(this.#history, this.#settings) ?? this.#drift;
    this.#line = regress(pointsOf(this.#history), now);
    // Without a regression line, the slope is the middle of the possible rates, or stays as it was.
    const guess = this.#history.length > 1 ? middle(this.#rate) : this.#slope;
    this.#slope = clamp(this.#line?.slope ?? guess, this.#rate);
    const offset = clamp(this.#line?.intercept ?? measured.offset, measured);
    this.#learnedAt = now;
    this.#offset = offset;
    return { miss, offset };
  }

  #predicted(now: number): number {
    return this.#offset + this.#slope * (now - this.#learnedAt);
  }

  /** How long until an announced leap second is over, in ms, or null. */
  leapOverIn(now: number): number | null {
    if (this.#leap === null || !this.#clock.started) return null;
    return this.#leap.at + leapOverMs - this.#clock.read(now);
  }

  read(now: number): Reading {
    const { ownTickMs } = this.#settings;
    // Our clock rounds down to a whole tick, so the middle of that tick is the best estimate.
    const estimate = this.#clock.started ? this.#clock.read(now + ownTickMs / 2) : null;
    if (estimate === null || this.#agreed === null)
      return { ...unbounded, estimate, status: "unknown", voidAfter: -Infinity, reason: this.#reason };
    const age = now - this.#agreed.at;
    const voidAfter = estimate + this.#lifeOf(this.#agreed) - age;
    const known = this.#known(now);
    const reason = known === null ? "void" : this.#reasonAt(age);
    if (known === null || (reason !== null && voidingReasons.has(reason)))
      return { ...unbounded, estimate, status: "unknown", voidAfter, reason };
    // The bounds include the whole tick. They also include the estimate, which may be wrong during a correction.
    const { low, high } = hull(
      { low: now + known.low, high: now + ownTickMs + known.high },
      { low: estimate, high: estimate },
    );
    const status = reason === null ? "synchronised" : "free-running";
    return { earliest: low, latest: high, estimate, status, voidAfter, reason };
  }

  /** Why the status is not `synchronised`. One failed round does not count: the earlier interval is still valid. */
  #reasonAt(age: number): StatusReason | null {
    const overdue = age > this.#agreementTimeout;
    if (this.#reason !== null && voidingReasons.has(this.#reason)) return this.#reason;
    return overdue ? (this.#reason ?? "missed-rounds") : null;
  }
}

/** chrony's weights: a sample counts less the larger its uncertainty is, relative to the usual one. */
function pointsOf(history: readonly Measurement[]): readonly Point[] {
  const radii = history.map(({ radius }) => radius).sort((a, b) => a - b);
  const least = radii[0] ?? 0;
  const usual = Math.max(leastSpread, ((radii[Math.floor(radii.length / 2)] ?? 0) - least) / 0.7);
  return history.map(({ at, offset, radius }) => ({ at, offset, spread: 1 + (radius - least) / usual }));
}
