/** The timers of an object behave like the runtime's, but never clear one. */
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { limits } from "../../../../src/support/limits.ts";
import { ObjectTimers } from "../../../../workers/adapters/timers.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => {
  vi.restoreAllMocks();
  vi.useRealTimers();
});

it("fires each timer once, at its time", () => {
  const { after } = new ObjectTimers();
  const [start, fired] = [Date.now(), [] as number[]];
  for (const ms of [60_000, 7, 333, 0, 333]) after(ms, () => fired.push(Date.now() - start));
  vi.runAllTimers();
  expect(fired).toEqual([0, 7, 333, 333, 60_000]);
});

it("clears no timer of the runtime, and lets the object sleep soon after the last cancellation", () => {
  const { after } = new ObjectTimers();
  const [clear, fired] = [vi.spyOn(globalThis, "clearTimeout"), vi.fn()];
  for (let n = 0; n < 1000; n += 1) after(60_000 - n, fired)();
  expect(vi.getTimerCount()).toBe(1);
  vi.advanceTimersByTime(limits.memory.objectTimerMinMs);
  expect([vi.getTimerCount(), clear.mock.calls.length, fired.mock.calls.length]).toEqual([0, 0, 0]);
});

it("does not fire a timer that an earlier one cancels, and fires a new one in a later event", () => {
  const { after } = new ObjectTimers();
  const fired: string[] = [];
  after(5, () => {
    cancel();
    after(0, () => fired.push("new"));
  });
  const cancel = after(5, () => fired.push("cancelled"));
  vi.advanceTimersByTime(5);
  expect(fired).toEqual([]);
  vi.runAllTimers();
  expect(fired).toEqual(["new"]);
});

it("holds a call back only while a timer is due", () => {
  const timers = new ObjectTimers();
  const called: string[] = [];
  timers.afterDue(() => called.push("idle"));
  timers.after(0, () => called.push("timer"));
  timers.afterDue(() => called.push("busy"));
  expect(called).toEqual(["idle"]);
  vi.runAllTimers();
  expect(called).toEqual(["idle", "timer", "busy"]);
});

it("[W6] the calls that it holds back share the runtime's timer that is due", () => {
  const timers = new ObjectTimers();
  const called = vi.fn();
  timers.after(0, () => undefined);
  for (let n = 0; n < 1000; n += 1) timers.afterDue(called);
  expect(vi.getTimerCount()).toBe(1);
  vi.advanceTimersToNextTimer();
  expect(called).toHaveBeenCalledTimes(1000);
});

it("fires the others after one has thrown", () => {
  const { after } = new ObjectTimers();
  const fired = vi.fn();
  after(5, () => {
    throw new Error("failed");
  });
  after(5, fired);
  expect(() => vi.advanceTimersByTime(5)).toThrow("failed");
  vi.runAllTimers();
  expect(fired).toHaveBeenCalledOnce();
});

it("does not wait for a clock that was set back", () => {
  const fired = vi.fn();
  new ObjectTimers().after(2_000, fired);
  vi.setSystemTime(Date.now() - 3_600_000);
  vi.advanceTimersByTime(2_000);
  expect(fired).toHaveBeenCalledOnce();
});

it("does not fire early after the clock was set back", () => {
  const { after } = new ObjectTimers();
  const fired = vi.fn();
  after(60_000, fired);
  vi.advanceTimersByTime(2_300);
  vi.setSystemTime(Date.now() - 3_600_000);
  vi.advanceTimersByTime(1_900);
  after(1_000, fired);
  vi.advanceTimersByTime(999);
  expect(fired).not.toHaveBeenCalled();
});
