/** What a clock returns when it is read, and the reasons why it may not know the time. */

/**
 * Says whether a `SynodClock` knows the time. A round is one poll of all time sources. The bounds are `earliest` and
 * `latest` of `clock.now()`, between which the true time lies.
 */
export type Status =
  /** A round has succeeded recently. The bounds are valid. */
  | "synchronised"
  /** No round has succeeded recently. The bounds are still valid, but keep growing wider. */
  | "free-running"
  /** The clock has no bounds: `earliest` is `-Infinity`, and `latest` is `Infinity`. */
  | "unknown";

/** The result of `clock.now()`: the bounds of the true time, and a best estimate. */
export interface Reading {
  /**
   * The true time is not earlier than this time, in milliseconds since 1970. The value is `-Infinity` while the bounds
   * are unknown.
   */
  readonly earliest: number;
  /**
   * The true time is not later than this time, in milliseconds since 1970. The value is `Infinity` while the bounds are
   * unknown.
   */
  readonly latest: number;
  /**
   * The best estimate of the time, in milliseconds since 1970. It lies between `earliest` and `latest`, and is null
   * until the first round has succeeded. The estimate goes backwards only if it was ahead of the sources' time by more
   * than the setting `panicMs` (by default 1,000 seconds).
   */
  readonly estimate: number | null;
  /**
   * Says whether `earliest` and `latest` are known. They are known with `synchronised`. They are also known with
   * `free-running`, which means that no round has succeeded recently. With `unknown`, they are infinite.
   */
  readonly status: Status;
  /**
   * The time at which the status becomes `unknown` if no further round succeeds, in milliseconds since 1970. The value
   * is `-Infinity` until the first round has succeeded.
   */
  readonly voidAfter: number;
  /** Says why the status is `free-running` or `unknown`. Null if the status is `synchronised`. */
  readonly reason: StatusReason | null;
}

/** The reason why a round of a `SynodClock` has failed. A round is one poll of all time sources. */
export type Refusal =
  | SelectionRefusal
  /**
   * Most sources agree on a time outside the clock's bounds. The status is `unknown` until the next round confirms that
   * time.
   */
  | "contradiction"
  /**
   * Most sources agree on a time that is more than `panicMs` away from the clock's estimate. The status is `unknown`
   * until four rounds in a row have reported that time. The estimate may then jump backwards.
   */
  | "panic";

/**
 * The reason why the status of a `SynodClock` is `free-running` or `unknown`. A round is one poll of all time sources.
 * The clock recovers from `unknown` within about a minute after its sources work again.
 */
export type StatusReason =
  | Refusal
  /** The first round has not finished yet, or `start` was not called. The status is `unknown`. */
  | "not-started"
  /**
   * The machine has slept for longer than `jumpMs` (by default 5 seconds), or its system clock has jumped that far. The
   * status is `unknown` until a round succeeds.
   */
  | "disrupted"
  /** No round has run for some time, as after `stop` or with the plan `once`. The status is `free-running`. */
  | "missed-rounds"
  /**
   * The last successful round is too old, or the bounds are too far apart. By default, the limits are an hour and 2
   * seconds. The status is `unknown` until a round succeeds.
   */
  | "void";

/**
 * The reasons why a round of a `SynodClock` finds no majority of sources that agree on the time. A round is one poll of
 * all time sources. By default, the status becomes `free-running` after three such rounds.
 */
export type SelectionRefusal =
  /**
   * No source has given a usable response. The clock also reuses responses from earlier rounds, and reports this reason
   * if a majority agrees but none of its responses is new.
   */
  | "no-answers"
  /** Only half of the sources, or fewer, have given a usable response. */
  | "too-few-answers"
  /** Enough sources have responded, but their times differ so much that no majority agrees. */
  | "no-majority";
