/**
 * The attempts of one run of a health check. A check is repeated if it failed while this process was suspended or had
 * no processor time. A timeout or a broken connection then says nothing about the target (SPEC S7).
 */
import type { Allowed } from "../../../src/services/checks/check-target.ts";
import type { CheckState } from "../../../src/services/model.ts";
import { limits } from "../../../src/support/limits.ts";
import { watchStalls, type Timers } from "../../../src/support/checks/stalls.ts";

export interface RunControl extends Pick<Timers, "after"> {
  readonly allowed: Allowed;
  readonly signal: AbortSignal;
  /** Whether the run may send another request. Must be called before each request after the first. */
  mayRequest(): boolean;
}

interface Clocks extends Timers {
  /** The clock of another Durable Object, in ms. Null if that object does not answer. */
  otherClock(): Promise<number | null>;
}

export async function repeatAfterStalls(
  timers: Clocks,
  timeoutMs: number,
  run: (isRepeat: boolean) => Promise<CheckState | null>,
): Promise<CheckState | null> {
  for (let repeats = 0; ; repeats += 1) {
    const [beganAt, hasStalled] = [timers.clock(), watchStalls(timers, timeoutMs)];
    const state = await run(repeats > 0);
    const hasFailed = state?.status === "critical";
    if (hasFailed && timers.clock() - beganAt >= Math.min(timeoutMs, limits.services.checkStallMs / 2))
      await catchUp(timers);
    if (!hasStalled() || !hasFailed || repeats === limits.services.checkRepeats) return state;
  }
}

/**
 * Waits until this object's clock has caught up after a pause. On Cloudflare the clock never passes the next timer. So
 * after a pause all timers seem to be on time, and fire without delay until the clock is right again. If the lead of
 * the other object's clock does not shrink, one of the two clocks is wrong, and the wait ends.
 */
async function catchUp(timers: Clocks): Promise<void> {
  for (let before = Infinity; ;) {
    const leadMs = ((await timers.otherClock()) ?? 0) - timers.clock();
    if (leadMs <= limits.services.checkStallMs || leadMs > before - limits.services.checkStallMs) return;
    const waitMs = Math.min(
      leadMs,
      before === Infinity ? 2 * limits.services.checkStallMs : limits.services.checkTimeoutMs,
    );
    await new Promise<void>((resolve) => void timers.after(waitMs, resolve));
    before = leadMs;
  }
}
