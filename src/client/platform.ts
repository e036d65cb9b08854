/** What the client's clock needs from its platform. An interface, so that tests and the simulator can replace it. */
import type { Random } from "../support/random.ts";

/** The clocks and timers that a `SynodClock` uses. Tests can replace them. */
export interface ClockPlatform {
  /**
   * Reads a monotonic clock in milliseconds, with any zero point. That clock should continue while the machine sleeps.
   */
  readonly base: () => number;
  /** The resolution of `base`, in milliseconds. */
  readonly baseTickMs: number;
  /**
   * Reads the machine's clock in milliseconds since 1970. A `SynodClock` only compares it with `base` to detect jumps,
   * so it need not show the right time.
   */
  readonly wall: () => number;
  /** Calls `run` once after `ms` milliseconds, and returns a function that cancels the call. */
  readonly after: (ms: number, run: () => void) => () => void;
  /** The source of random numbers. */
  readonly random: Random;
}

/** The longest delay that timers accept on all platforms. */
const longestTimerMs = 2 ** 31 - 1;

/**
 * Returns the platform for Node, browsers and Workers. It uses `performance.now()`, `Date.now()` and `setTimeout`.
 * @param baseTickMs The resolution of `performance.now()`, in milliseconds.
 */
export function usualPlatform(baseTickMs = 1): ClockPlatform {
  return {
    base: () => performance.now(),
    baseTickMs,
    wall: () => Date.now(),
    after: (ms, run) => {
      const timer = setTimeout(run, Math.min(Math.max(0, ms), longestTimerMs));
      return () => clearTimeout(timer);
    },
    random: { next: () => Math.random() },
  };
}
