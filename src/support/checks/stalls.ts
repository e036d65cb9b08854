/** Detects that this process stalled during a health check, so a failure may not be the target's fault (SPEC S7). */
import { limits } from "../limits.ts";

export interface Timers {
  /** This machine's clock in ms. */
  clock(): number;
  /** Calls `then` after `ms`. @returns a function that cancels the call. */
  after(ms: number, then: () => void): () => void;
}

/** @returns a function that stops measuring. It returns true if a timer or the check's timeout was far overdue. */
export function watchStalls(timers: Timers, timeoutMs: number): () => boolean {
  const beganAt = timers.clock();
  let [lastAt, longestMs] = [beganAt, 0];
  let cancel = timers.after(limits.services.checkStallMs / 2, tick);
  function tick(): void {
    const now = timers.clock();
    [lastAt, longestMs] = [now, Math.max(longestMs, now - lastAt)];
    cancel = timers.after(limits.services.checkStallMs / 2, tick);
  }
  return () => {
    cancel();
    const now = timers.clock();
    return Math.max(longestMs, now - lastAt, now - beganAt - timeoutMs) > limits.services.checkStallMs;
  };
}
