/**
 * The virtual clock: the estimate of Unix time that callers read. It is computed from our monotonic clock, and the
 * machine's own clock is never changed.
 *
 * Each round of measurements finds the estimate a little wrong. If it were simply set, callers could see the time go
 * back. So it is "slewed": it runs slightly faster or slower until the error is gone. Only an estimate that is behind
 * may be "stepped", which means that it jumps forward. It never goes back and never stands still.
 *
 * Called by the estimator. Never reads a clock: `now` is our monotonic clock, in ms.
 */
import { assert } from "../support/assert.ts";
import { partsPerMillion } from "./estimator/rate.ts";
import type { TimeSettings } from "./settings.ts";

/** What a round has measured, and the virtual clock should follow. */
export interface ClockTarget {
  /** Unix time minus the monotonic clock, now. */
  readonly offset: number;
  /** How fast `offset` drifts, in ms per ms. */
  readonly slope: number;
  /** How far the true offset can be below and above `offset`. A clock outside this range is certainly wrong. */
  readonly below: number;
  readonly above: number;
}

/** Says how a round has changed the `estimate` of a `SynodClock`. A round is one poll of all time sources. */
export type Correction =
  /**
   * The clock has made a new estimate. That happens in the first successful round, and when the sources have confirmed
   * that the old estimate was wrong by more than `panicMs`.
   */
  | "started"
  /** The estimate runs slightly faster or slower for a while, until its error is gone. */
  | "slewed"
  /** The estimate was behind, and has jumped forward. */
  | "stepped"
  /** The error was above `panicMs`, so the estimate is unchanged. `onRound` reports such a round as `refused`. */
  | "panic";

/** How the clock runs until the next correction. A rate is in ms of Unix time per ms of our monotonic clock. */
interface Course {
  /** When our monotonic clock shows `startAt`, the virtual clock shows `startUnixMs`. */
  readonly startAt: number;
  readonly startUnixMs: number;
  /** It runs at `slewRate` until our monotonic clock shows `slewUntil`, and at `steadyRate` afterwards. */
  readonly slewRate: number;
  readonly slewUntil: number;
  readonly steadyRate: number;
}

export class VirtualClock {
  readonly #settings: TimeSettings;
  /** The number of calls of `follow`. */
  #updates = 0;
  #course: Course = { startAt: 0, startUnixMs: 0, slewRate: 1, slewUntil: 0, steadyRate: 1 };

  constructor(settings: TimeSettings) {
    this.#settings = settings;
  }

  get started(): boolean {
    return this.#updates > 0;
  }

  /** Unix time in ms. Valid only after the first call of `follow`. */
  read(now: number): number {
    const { startAt, startUnixMs, slewRate, slewUntil, steadyRate } = this.#course;
    const slewedMs = Math.min(Math.max(now, startAt), slewUntil) - startAt;
    const steadyMs = Math.max(0, now - slewUntil);
    return startUnixMs + slewedMs * slewRate + steadyMs * steadyRate;
  }

  /**
   * Corrects the clock towards `target`.
   * @param isDisrupted the machine may have slept. An error of any size is then plausible, and no reason to panic.
   */
  follow(now: number, target: ClockTarget, isDisrupted: boolean): Correction {
    const { stepThresholdMs, stepUpdates, panicMs, slewPpm, hurryPpm, correctionMs } = this.#settings;
    const targetUnixMs = now + target.offset;
    const steadyRate = 1 + target.slope;
    const step = { startAt: now, startUnixMs: targetUnixMs, slewRate: steadyRate, slewUntil: now, steadyRate };

    this.#updates += 1;
    if (this.#updates === 1) {
      this.#setCourse(step);
      return "started";
    }

    // The error is positive if the clock is behind, and negative if it is ahead.
    const shownUnixMs = this.read(now);
    const errorMs = targetUnixMs - shownUnixMs;
    if (Math.abs(errorMs) > panicMs && !isDisrupted) return "panic";

    // After a sleep, in the first rounds, or with a large error, a slew would leave the clock behind for too long.
    const isNew = this.#updates <= stepUpdates;
    if (errorMs > 0 && (isDisrupted || isNew || errorMs > stepThresholdMs)) {
      this.#setCourse(step);
      return "stepped";
    }

    // A slew may change the clock's rate by at most `slewPpm`, so a larger error takes longer to correct. If the clock
    // shows a time outside the measured bounds, the higher limit `hurryPpm` applies.
    const isCertainlyWrong = errorMs > target.below || -errorMs > target.above;
    const maxSlew = (isCertainlyWrong ? hurryPpm : slewPpm) * partsPerMillion;
    const durationMs = Math.max(correctionMs, Math.abs(errorMs) / maxSlew);
    const slewRate = steadyRate + errorMs / durationMs;
    this.#setCourse({ startAt: now, startUnixMs: shownUnixMs, slewRate, slewUntil: now + durationMs, steadyRate });
    return "slewed";
  }

  #setCourse(course: Course): void {
    const { startAt, startUnixMs, slewRate, steadyRate } = course;
    assert(slewRate > 0 && steadyRate > 0, "a virtual clock never stands still nor goes back");
    assert(this.#updates === 1 || startUnixMs >= this.read(startAt), "a virtual clock is never set back");
    this.#course = course;
  }
}
