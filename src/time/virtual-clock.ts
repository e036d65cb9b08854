/**
 * The virtual clock: Unix time as a piecewise linear function of our monotonic clock, whose slope changes at every
 * correction. It never goes back and never stands still. Small errors are corrected gradually. It is stepped forward
 * only at the start or above a threshold. The machine's clock is never changed. Pure.
 */
import { assert } from "../support/assert.ts";
import { partsPerMillion } from "./estimator/rate.ts";
import type { TimeSettings } from "./settings.ts";

/** The offset that the clock should reach, and how fast that changes. */
export interface ClockTarget {
  /** Unix time minus the monotonic clock, now. */
  readonly offset: number;
  readonly slope: number;
  /** How far the agreed interval reaches below and above `offset`. Outside of it the clock is certainly wrong. */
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

export class VirtualClock {
  readonly #settings: TimeSettings;
  #started = false;
  #updates = 0;
  /** The clock runs at `#rate` from `#from` on, and at `#rest` once the correction is complete. */
  #from = 0;
  #time = 0;
  #rate = 1;
  #until = 0;
  #rest = 1;

  constructor(settings: TimeSettings) {
    this.#settings = settings;
  }

  get started(): boolean {
    return this.#started;
  }

  /** Unix time in ms. Valid only after the first call of `follow`. */
  read(now: number): number {
    const corrected = Math.min(Math.max(now, this.#from), this.#until);
    const after = Math.max(0, now - this.#until);
    return this.#time + (corrected - this.#from) * this.#rate + after * this.#rest;
  }

  /** Corrects the clock towards `target`. @param anyStep allows any step forward, as after a sleep of the machine. */
  follow(now: number, target: ClockTarget, anyStep: boolean): Correction {
    const { stepThresholdMs, stepUpdates, panicMs, slewPpm, hurryPpm, correctionMs } = this.#settings;
    this.#updates += 1;
    const wanted = now + target.offset;
    if (!this.#started) {
      this.#started = true;
      this.#bend(now, wanted, 1 + target.slope, now, 1 + target.slope);
      return "started";
    }
    const time = this.read(now);
    const error = wanted - time;
    if (Math.abs(error) > panicMs && !anyStep) return "panic";
    const early = this.#updates <= stepUpdates;
    if (error > 0 && (anyStep || early || error > stepThresholdMs)) {
      this.#bend(now, wanted, 1 + target.slope, now, 1 + target.slope);
      return "stepped";
    }
    const wrong = error > target.below || -error > target.above;
    const limit = (wrong ? hurryPpm : slewPpm) * partsPerMillion;
    const duration = Math.max(correctionMs, Math.abs(error) / limit);
    this.#bend(now, time, 1 + target.slope + error / duration, now + duration, 1 + target.slope);
    return "slewed";
  }

  #bend(from: number, time: number, rate: number, until: number, rest: number): void {
    assert(rate > 0 && rest > 0, "a virtual clock never stands still nor goes back");
    assert(!this.#started || this.#updates <= 1 || time >= this.read(from), "a virtual clock is never set back");
    this.#from = from;
    this.#time = time;
    this.#rate = rate;
    this.#until = until;
    this.#rest = rest;
  }
}
