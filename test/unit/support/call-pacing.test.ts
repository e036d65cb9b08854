/**
 * Call pacing waits for clients that were just answered. It sends one call at a time to a near replica, and does not
 * mistake load for distance.
 */
import { describe, expect, test } from "vitest";
import { CallPacing } from "../../../src/support/timing/call-pacing.ts";

/** A pacer after calls with these durations and one request each. They end at 1,000 ms. */
function paced(...tookMs: readonly number[]): CallPacing {
  const pace = new CallPacing(10);
  for (const ms of tookMs) {
    pace.callSent(1_000 - ms, 1);
    pace.callAnswered(1_000, ms, 0);
  }
  return pace;
}

/** A pacer after a call with `carried` requests that ended at 2,000 ms, while `waiting` more arrived. */
function after(carried: number, waiting: number): CallPacing {
  const pace = paced(4);
  pace.callSent(1_996, carried);
  pace.callAnswered(2_000, 4, waiting);
  return pace;
}

/** Runs rounds with three clients that return `returnMs` after their answer. @returns the end time. */
function rounds(pace: CallPacing, count: number, returnMs: number): number {
  let now = 10_000;
  for (let round = 0; round < count; round += 1) {
    pace.callSent(now, 3);
    pace.callAnswered(now + 4, 4, 0);
    now += 4 + returnMs;
    pace.requestsArrived(now, 3);
  }
  pace.callSent(now, 3);
  pace.callAnswered(now + 4, 4, 0);
  return now + 4;
}

test("a single client's requests are never delayed", () => {
  expect(new CallPacing(10).nextAt(0, 1)).toBe(-Infinity);
  expect(paced(80).nextAt(0, 1)).toBe(-Infinity);
});

describe("with no call in flight", () => {
  test("the next call leaves when all previous and waiting clients have a request", () => {
    const pace = after(2, 1);
    expect(pace.nextAt(0, 2)).toBeGreaterThan(2_000);
    expect(pace.nextAt(0, 3)).toBe(-Infinity);
  });

  test("the next call leaves after the gap if clients do not return", () => {
    const at = after(2, 0).nextAt(0, 1);
    expect(at).toBeGreaterThanOrEqual(2_006);
    expect(at).toBeLessThanOrEqual(2_010);
  });

  test("the wait matches the clients' usual return time, up to the gap", () => {
    const quick = paced(4);
    const quickEnd = rounds(quick, 30, 7);
    expect(quick.nextAt(0, 1)).toBeGreaterThan(quickEnd + 7);
    expect(quick.nextAt(0, 1)).toBeLessThanOrEqual(quickEnd + 10);
    const slow = paced(4);
    const slowEnd = rounds(slow, 30, 9.9);
    expect(slow.nextAt(0, 1)).toBe(slowEnd + 10);
  });

  test("there is no wait for clients that have stopped returning", () => {
    const pace = paced(4);
    const ended = rounds(pace, 30, 500);
    expect(pace.nextAt(0, 1)).toBe(ended - 4 + 10);
  });

  test("a client that does not return within a round counts as absent", () => {
    const pace = paced(4);
    for (let now = 10_000; now < 13_000; now += 100) {
      pace.callSent(now, 3);
      pace.callAnswered(now + 4, 4, 0);
    }
    expect(pace.nextAt(0, 1)).toBe(12_900 + 10);
  });
});

describe("when a crowd has left", () => {
  test("a remaining client is delayed once, and then no more than a single client", () => {
    const pace = after(5, 0);
    const first = pace.nextAt(0, 1);
    expect(first).toBeLessThanOrEqual(2_010);
    pace.callSent(2_010, 1);
    pace.callAnswered(2_014, 4, 0);
    expect(pace.nextAt(0, 1)).toBe(-Infinity);
  });

  test("only the remaining clients are waited for", () => {
    const pace = after(5, 0);
    for (let now = 2_010; now < 2_100; now += 20) {
      pace.requestsArrived(now, 2);
      pace.callSent(now, 2);
      pace.callAnswered(now + 4, 4, 0);
    }
    expect(pace.nextAt(0, 1)).toBeGreaterThan(2_094);
    expect(pace.nextAt(0, 2)).toBe(-Infinity);
  });
});

describe("with calls in flight", () => {
  test("calls to a distant replica overlap, one gap apart", () => {
    const pace = paced(25);
    pace.callSent(1_000, 1);
    expect(pace.nextAt(1, 1)).toBe(1_010);
    expect(pace.nextAt(2, 1)).toBe(1_010);
    expect(pace.nextAt(3, 1)).toBe(Infinity);
  });

  test("a near replica gets one call at a time, even if it has become slow", () => {
    expect(paced(4, 60, 90).nextAt(1, 5)).toBe(Infinity);
  });

  test("an old minimum latency expires, because the route may have changed", () => {
    const pace = paced(4);
    pace.callAnswered(40_000, 80, 0);
    expect(pace.nextAt(1, 1)).toBe(Infinity);
    pace.callAnswered(80_000, 80, 0);
    expect(pace.nextAt(1, 1)).toBeLessThan(Infinity);
  });

  test("calls may overlap until a latency is known", () => {
    const pace = new CallPacing(10);
    pace.callSent(5, 1);
    expect(pace.nextAt(7, 1)).toBe(15);
  });
});

describe("under CPU load", () => {
  /** Calls take 30 ms, because of either distance or load. */
  function slow(lateMs: number): CallPacing {
    const pace = paced(...Array.from({ length: 20 }, () => 30));
    for (let ring = 0; ring < 50; ring += 1) pace.timerFired(lateMs);
    return pace;
  }

  test("late timers cause one call at a time and longer waits", () => {
    const far = slow(0);
    far.callSent(1_000, 1);
    expect(far.nextAt(1, 1)).toBe(1_010);
    const busy = slow(5);
    busy.callSent(1_000, 1);
    expect(busy.nextAt(1, 1)).toBe(Infinity);
    expect(busy.nextAt(0, 0)).toBeGreaterThan(1_035);
  });

  test("a single client's requests still leave at once", () => {
    expect(slow(50).nextAt(0, 1)).toBe(-Infinity);
  });

  test("no client is delayed forever, however late it gets", () => {
    const pace = slow(60_000);
    pace.callSent(1_000, 1);
    expect(pace.nextAt(0, 0)).toBeLessThanOrEqual(1_080);
  });

  test("pacing returns to normal when the load ends", () => {
    const pace = slow(50);
    for (let ring = 0; ring < 50; ring += 1) pace.timerFired(0);
    pace.callSent(1_000, 1);
    expect(pace.nextAt(1, 1)).toBe(1_010);
  });

  test("the load estimate fades when no request waits", () => {
    const pace = slow(50);
    for (let now = 100_000; now < 200_000; now += 10_000) {
      pace.callSent(now - 30, 1);
      pace.callAnswered(now, 30, 0);
    }
    pace.callSent(200_000, 1);
    expect(pace.nextAt(1, 1)).toBe(200_010);
  });
});
