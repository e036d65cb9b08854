/**
 * Settings of the estimator of time, each with its reason. Times are in ms unless the name says otherwise. In a round,
 * all time sources are asked. An agreement is a round in which most of them agree on an interval for the time. The
 * virtual clock is the estimated time that callers read.
 */
import type { RateAssumptions } from "./estimator/rate.ts";

/**
 * The settings of a `SynodClock`. Most programs need to change none of them.
 *
 * A name that ends in `Ms` is in milliseconds. A name that ends in `Ppm` is in parts per million (ppm): 1,000 ppm is
 * one millisecond per second. The monotonic clock is `platform.base`, usually `performance.now()`. The system clock is
 * `platform.wall`, usually `Date.now()`. The estimate and the bounds are the values that `clock.now()` returns. A round
 * is one poll of all time sources.
 */
export interface TimeSettings extends RateAssumptions {
  /** The resolution of the monotonic clock. Default: `platform.baseTickMs`. */
  readonly ownTickMs: number;
  /**
   * The number of successful rounds after the start in which the clock ignores `stepThresholdMs`. In these rounds, an
   * estimate that is behind always jumps forward. Default: 3.
   */
  readonly stepUpdates: number;
  /**
   * If the estimate is behind by more than this, it jumps forward. An estimate that is behind by less, or is ahead, is
   * corrected gradually. Default: 128.
   */
  readonly stepThresholdMs: number;
  /**
   * If the sources report a time that is further than this from the estimate, the clock accepts that time only when
   * four rounds in a row have reported it. Default: 1,000,000.
   */
  readonly panicMs: number;
  /** How much faster or slower the estimate may run during a gradual correction. Default: 500. */
  readonly slewPpm: number;
  /**
   * Replaces `slewPpm` if the estimate is certainly wrong, because it lies outside the interval on which the sources
   * agree. Default: 83,333.
   */
  readonly hurryPpm: number;
  /** The shortest time that a gradual correction of the estimate takes. Default: 8,000. */
  readonly correctionMs: number;
  /**
   * The shortest regular pause between two rounds is 2 to the power of this value, in seconds. Default: 4 (16 seconds).
   */
  readonly pollMin: number;
  /**
   * The longest regular pause between two rounds is 2 to the power of this value, in seconds. Default: 10 (1,024
   * seconds).
   */
  readonly pollMax: number;
  /**
   * How often the clock asks a single source for the time between rounds, with the plan `periodic`. If the response
   * contradicts the bounds, a round starts early. This detects that a virtual machine was paused, which its own clocks
   * do not show. Default: 30,000.
   */
  readonly checkMs: number;
  /**
   * The number of requests to each source in the first round. The clock also sends this many after a failed round, and
   * after the machine has slept. Default: 4.
   */
  readonly firstBurst: number;
  /** The number of requests to each source in the rounds to which `firstBurst` does not apply. Default: 4. */
  readonly burst: number;
  /** The average pause between two requests to the same source within a round. Default: 100, and 0 in a browser. */
  readonly spacingMs: number;
  /** How long the clock waits for the response to each request. Default: 4,000. */
  readonly timeoutMs: number;
  /**
   * The status becomes `free-running` after about this many rounds in a row have failed or have not run. Default: 3.
   */
  readonly missedRounds: number;
  /** The status becomes `unknown` when `earliest` and `latest` are more than twice this value apart. Default: 1,000. */
  readonly maxRadiusMs: number;
  /**
   * The status becomes `unknown` this long after the last successful round, even if the bounds are still narrow.
   * Default: 3,600,000 (1 hour).
   */
  readonly lifeMs: number;
  /** The resolution of the system clock. Default: 1, and at least 50 in a browser. */
  readonly wallTickMs: number;
  /**
   * The system clock and the monotonic clock move apart when the machine sleeps, or when the system clock is set. If
   * they move apart by more than this, the status is `unknown` until a round succeeds. A smaller difference widens the
   * bounds by that much, which also gives `unknown` if they exceed `maxRadiusMs`. Default: 5,000.
   */
  readonly jumpMs: number;
}

export const defaultSettings: TimeSettings = {
  // Workers and some browsers show whole milliseconds. A caller with a finer clock can set this.
  ownTickMs: 1,
  // TrueTime assumes 200 microseconds per second for the oscillators of its machines.
  driftPpm: 200,
  // As in ClockBound: chrony's 1 ppm is enough for an estimate, but a bound needs 50 unless the rate was measured.
  wanderPpm: 50,
  // The rate of a quartz changes with temperature, over hours.
  steadyMs: 7_200_000,
  // chrony's default `makestep 1 3`.
  stepUpdates: 3,
  // STEPT as in the code of RFC 5905. The RFC's text says 125.
  stepThresholdMs: 128,
  // RFC 5905, PANICT.
  panicMs: 1_000_000,
  // ntpd's limit.
  slewPpm: 500,
  // chrony's `maxslewrate`: one twelfth.
  hurryPpm: 83_333,
  correctionMs: 8_000,
  pollMin: 4,
  pollMax: 10,
  // Short enough that the time is known again within a minute after a virtual machine was paused.
  checkMs: 30_000,
  // As chrony's `iburst`. RFC 5905's 8 would exhaust the rate limit when 16 clocks start behind one address.
  firstBurst: 4,
  burst: 4,
  spacingMs: 100,
  timeoutMs: 4_000,
  // Three missed rounds in a row are unlikely to be chance.
  missedRounds: 3,
  // RFC 5905, MAXDIST.
  maxRadiusMs: 1_000,
  // Half of `steadyMs`: a little more than three of the longest polling intervals.
  lifeMs: 3_600_000,
  // The resolution of `Date.now()`.
  wallTickMs: 1,
  // The threshold with which ntpd-rs compares the wall clock and the monotonic clock.
  jumpMs: 5_000,
};
