/** The watchdog restarts an object only if time has passed elsewhere, the object has run, and none of its timers has. */
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { limits } from "../../../../src/support/limits.ts";
import { ObjectTimers } from "../../../../workers/adapters/timers.ts";
import { TimerWatchdog } from "../../../../workers/objects/shared/timer-watchdog.ts";

const { overdueTimerMs, timerCheckGapMs, timerWaits } = limits.log;

// The object's clock and its timers move only if a test says so.
beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function watched() {
  const timers = new ObjectTimers();
  const waits: { ms: number; resolve: () => void; reject: () => void }[] = [];
  const restart = vi.fn();
  const waitElsewhere = async (ms: number): Promise<void> =>
    new Promise((resolve, reject) => waits.push({ ms, resolve, reject }));
  const watchdog = new TimerWatchdog({ timers, waitElsewhere, restart });
  const endWaits = async (count: number, how: "resolve" | "reject" = "resolve"): Promise<void> => {
    for (let ended = 0; ended < count; ended += 1) {
      waits.at(-1)?.[how]();
      for (let turn = 0; turn < 10; turn += 1) await Promise.resolve();
    }
  };
  return { timers, watchdog, waits, restart, endWaits };
}

it("[W6] restarts within 10 s of calls, although the object's clock stands still and its first check is lost", async () => {
  const { timers, watchdog, waits, restart, endWaits } = watched();
  timers.after(0, () => undefined);
  let ms = 0;
  for (; waits.length < 2; ms += 100) watchdog.called(Date.now() + ms);
  await endWaits(timerWaits - 1);
  expect(restart).not.toHaveBeenCalled();
  await endWaits(1);
  expect(restart).toHaveBeenCalledOnce();
  expect(ms - 100 + waits.slice(1).reduce((sum, wait) => sum + wait.ms, 0)).toBeLessThanOrEqual(10_000);
});

it("[W6] uses the object's own clock for an event that brings none", () => {
  const { timers, watchdog, waits } = watched();
  timers.after(0, () => undefined);
  vi.setSystemTime(Date.now() + overdueTimerMs);
  watchdog.called();
  expect(waits).toHaveLength(1);
});

it("[W6] makes no call without a timer, or for one that is only late", () => {
  const { timers, watchdog, waits } = watched();
  watchdog.called(Date.now() + 3_600_000);
  timers.after(0, () => undefined);
  watchdog.called(Date.now() + overdueTimerMs - 1);
  expect(waits).toEqual([]);
});

it.each([0, 1, 2])(
  "[W6] does not restart after a pause, if calls and %i replies arrive before the timer",
  async (replies) => {
    const { timers, watchdog, restart, endWaits } = watched();
    timers.after(60_000, () => undefined);
    for (let second = 0; second < 60; second += 1) watchdog.called(Date.now() + second * 1000);
    await endWaits(replies);
    vi.advanceTimersToNextTimer();
    await endWaits(timerWaits);
    expect(restart).not.toHaveBeenCalled();
  },
);

it("[W6] takes a failed call for no wait", async () => {
  const { timers, watchdog, waits, restart, endWaits } = watched();
  timers.after(0, () => undefined);
  watchdog.called(Date.now() + overdueTimerMs);
  await endWaits(timerWaits, "reject");
  expect([waits.length, restart.mock.calls.length]).toEqual([1, 0]);
});

it("[W6] pays one call in 5 s for a sender whose clock is ahead", async () => {
  const { timers, watchdog, waits, restart, endWaits } = watched();
  timers.after(3_600_000, () => undefined);
  for (let ms = 0; ms < 4 * timerCheckGapMs; ms += 1000) {
    watchdog.called(Date.now() + 60_000);
    vi.advanceTimersByTime(1000);
    await endWaits(1);
  }
  expect([waits.length, restart.mock.calls.length]).toEqual([4, 0]);
});
