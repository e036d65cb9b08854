/**
 * Rates: how fast an interval grows with age. A rate is the other clock's gain on ours per unit of our time; 1e-6 is
 * one part in a million. The rate is known only as an interval. Two measurements of the offset limit the mean rate
 * between their times, whatever the network did. With assumption B of `RateAssumptions`, that limits the rate from then
 * on. That assumption covers `steadyMs`: half for the measurements, and half (`lifeMs`) for the prediction.
 */
import { intersection, type Interval } from "./causality.ts";

export const partsPerMillion = 1e-6;

export interface Aged extends Interval {
  /** The reading of our monotonic clock at which the interval was valid. */
  readonly at: number;
}

/** The interval at a later instant, grown by the possible rates. */
export function grown({ low, high, at }: Aged, rate: Interval, now: number): Interval {
  const age = Math.max(0, now - at);
  return { low: low + rate.low * age, high: high + rate.high * age };
}

/** Two assumptions about our monotonic clock: A is `driftPpm`, and B is `wanderPpm` with `steadyMs`. */
export interface RateAssumptions {
  /**
   * How much too fast or too slow the machine's monotonic clock may run, in ppm. The bounds can be wrong if that clock
   * is worse. Default: 200.
   */
  readonly driftPpm: number;
  /**
   * How far the speed of the monotonic clock may vary from its average within `steadyMs`, in ppm. The bounds can be
   * wrong if the speed varies more. Default: 50.
   */
  readonly wanderPpm: number;
  /** The length of the period for which `wanderPpm` must hold. Default: 7,200,000 (2 hours). */
  readonly steadyMs: number;
}

export const assumedRate = ({ driftPpm }: RateAssumptions): Interval => ({
  low: -driftPpm * partsPerMillion,
  high: driftPpm * partsPerMillion,
});

/**
 * @param history intervals of the same offset at different times, the newest last.
 * @returns null when they contradict each other.
 */
export function rateInterval(history: readonly Aged[], assumptions: RateAssumptions): Interval | null {
  const newest = history.at(-1);
  let rate: Interval | null = assumedRate(assumptions);
  if (newest === undefined) return rate;
  const wander = assumptions.wanderPpm * partsPerMillion;
  for (const then of history) {
    const passed = newest.at - then.at;
    if (passed <= 0 || passed > assumptions.steadyMs / 2 || rate === null) continue;
    const mean = { low: (newest.low - then.high) / passed, high: (newest.high - then.low) / passed };
    rate = intersection(rate, { low: mean.low - wander, high: mean.high + wander });
  }
  return rate;
}
