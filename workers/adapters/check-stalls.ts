/**
 * Repeats a check that failed while this process stood still: it was suspended, or had no processor time. A timeout or a
 * broken connection then says nothing about the target (SPEC S7). Used by `check-runner.ts` and by the simulator.
 */
import type { CheckState } from "../../src/registry/model.ts";
import { limits } from "../../src/support/limits.ts";

export interface Timers {
  /** This machine's clock in ms. */
  clock(): number;
  /** Calls `then` after `ms`. @returns a function that cancels the call. */
  after(ms: number, then: () => void): () => void;
}

/** @param run must not throw. */
export async function repeatAfterStalls(timers: Timers, run: () => Promise<CheckState>): Promise<CheckState> {
  for (let repeats = 0; ; repeats += 1) {
    const end = measureStalls(timers);
    const state = await run();
    const wasStalled = end() > limits.checkStallMs;
    if (state.status !== "critical" || !wasStalled || repeats === limits.checkRepeats) return state;
  }
}

/** @returns a function that ends the measurement, and returns the longest time between two ticks in ms. */
function measureStalls(timers: Timers): () => number {
  let lastAt = timers.clock();
  let longestMs = 0;
  let cancel = timers.after(limits.checkStallMs / 2, tick);
  function tick(): void {
    const now = timers.clock();
    longestMs = Math.max(longestMs, now - lastAt);
    lastAt = now;
    cancel = timers.after(limits.checkStallMs / 2, tick);
  }
  return () => {
    cancel();
    return Math.max(longestMs, timers.clock() - lastAt);
  };
}
