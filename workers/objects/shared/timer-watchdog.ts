/**
 * Restarts an object whose timers the runtime no longer runs (SPEC W6). Such an object still gets calls and alarms, but
 * nothing in it times out or is repeated. Only a restart ends that. docs/internals/platform.md describes the fault.
 *
 * The object cannot wait, and Cloudflare may hold its clock at the time of the timer that has not run. So it borrows both:
 *
 * 1. Each call brings its sender's clock. A timer that is long overdue by that clock is a suspicion.
 * 2. A suspicion proves nothing. After a pause or a hang, calls arrive before the timers that are due, and the sender's
 *    clock may be wrong. So the object has another object wait for it, several times in a row. Each reply shows that
 *    time has passed, and that this object runs. If none of its timers has run by the last reply, they have stopped.
 */
import { limits } from "../../../src/support/limits.ts";
import type { ObjectTimers } from "../../adapters/timers.ts";

export interface WatchdogPlatform {
  readonly timers: Pick<ObjectTimers, "firings" | "overdueMs">;
  /** Resolves after `ms`, without a timer of this object. Rejects if the call to the other object fails. */
  waitElsewhere(ms: number): Promise<unknown>;
  restart(): void;
}

export class TimerWatchdog {
  readonly #platform: WatchdogPlatform;
  /** When the last check began, by the clock that has raised the suspicion. */
  #checkedAt = -Infinity;

  constructor(platform: WatchdogPlatform) {
    this.#platform = platform;
  }

  /** Must be told of each event that reaches the object. @param sentAt the sender's clock, or the time of an alarm. */
  called(sentAt = 0): void {
    const clock = Math.max(sentAt, Date.now());
    if (this.#platform.timers.overdueMs(clock) < limits.log.overdueTimerMs) return;

    // The next check does not wait for the end of the last one, whose reply the same fault may have lost.
    if (Math.abs(clock - this.#checkedAt) < limits.log.timerCheckGapMs) return;
    this.#checkedAt = clock;
    // A restart ends the object with an error, which the callers of the object get too.
    this.#check().catch(() => undefined);
  }

  async #check(): Promise<void> {
    const platform = this.#platform;
    const { firings } = platform.timers;
    for (let waits = 0; waits < limits.log.timerWaits; waits += 1) {
      try {
        await platform.waitElsewhere(limits.memory.objectTimerMaxMs);
      } catch {
        // No time may have passed. A later call begins another check.
        return;
      }
      if (platform.timers.firings !== firings) return;
    }
    platform.restart();
  }
}
