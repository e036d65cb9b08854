/** A replica derives log time from the acceptors' clocks, regardless of its own clock. */
import { beforeEach, describe, expect, it } from "vitest";
import { LogClock } from "../../../../src/replica/consensus/log-clock.ts";
import { instant } from "../../../../src/support/brand.ts";

const now = 1_800_000_000_000;
const day = 86_400_000;

let clock: LogClock;
beforeEach(() => {
  clock = new LogClock(() => 2);
});

/** An acceptor with the clock error `offMs` answers after 40 ms. `at` is this machine's time. */
const hear = (region: string, offMs: number, at = now, truth = at): void =>
  clock.observe(region, truth - 20 + offMs, { sentAt: instant(at - 40), now: instant(at), clock: instant(at) });

describe("stamps", () => {
  it("[T4] are this machine's time, where a majority of the acceptors' clocks agrees with it", () => {
    for (const region of ["a", "b", "c"]) hear(region, 0);
    expect(clock.stamp(instant(now + 5_000))).toBe(now + 5_000);
  });

  it.each([day, -day, 60_000, -60_000])("[T4] follow the acceptors where this clock is off by %i ms", (offMs) => {
    for (const region of ["a", "b"]) hear(region, 0, now + offMs, now);
    expect(Math.abs(clock.stamp(instant(now + offMs + 1_000)) - now - 1_000)).toBeLessThanOrEqual(20);
  });

  it("[T4] are measured again with every answer", () => {
    for (const region of ["a", "b"]) hear(region, 0, now + 20_000, now);
    // This clock was slewed back meanwhile.
    for (const region of ["a", "b"]) hear(region, 0, now + 200_000, now + 200_000);
    expect(clock.stamp(instant(now + 200_100))).toBe(now + 200_100);
  });

  it("[T2] stay near the slowest of a bare majority, which must vote for them", () => {
    hear("a", -day);
    hear("b", 0);
    expect(clock.stamp(instant(now))).toBeLessThan(now - day + 10_000);
    expect(clock.isDisputed(instant(now))).toBe(true);
    hear("c", 0);
    expect(clock.stamp(instant(now))).toBe(now);
    expect(clock.isDisputed(instant(now))).toBe(false);
  });
});

describe("a time counts as past", () => {
  it("[E2] when a majority of the acceptors' clocks has reached it, regardless of the local clock", () => {
    hear("a", day);
    expect(clock.passed).toBeNull();
    hear("b", 0);
    expect(clock.passed).toBe(now - 20);
    hear("c", 0);
    expect(clock.passed).toBe(now - 20);
  });
});

describe("an acceptor that does not report its clock", () => {
  it("[W1] is assumed to have the local time, or its previous offset", () => {
    const silent = (region: string, at: number): void =>
      clock.observe(region, null, { sentAt: instant(at), now: instant(at), clock: instant(at - 7) });
    silent("a", now);
    silent("b", now);
    expect(clock.passed).toBe(now - 7);
    hear("b", 1_000);
    silent("b", now + 100);
    expect(clock.read(instant(now + 100))).toBeGreaterThan(now);
  });

  it("[W1] shows whole milliseconds after a rollback, although its offset has a fraction", () => {
    const exchange = (at: number, tookMs: number) => ({
      sentAt: instant(at - tookMs),
      now: instant(at),
      clock: instant(at),
    });
    for (const region of ["a", "b"]) {
      clock.observe(region, now, exchange(now, 0));
      clock.observe(region, now + 3, exchange(now + 13, 10));
      clock.observe(region, null, exchange(now + 100, 10));
    }
    expect(clock.passed).toBe(now + 98);
  });
});

describe("a replica that asks no acceptor", () => {
  it("uses the last time that a leader reported", () => {
    expect(clock.read(instant(now))).toBeNull();
    clock.record(now + 5_000, instant(now));
    expect(clock.read(instant(now + 10))).toBe(now + 5_010);
    clock.raiseTo(now, instant(now + 20));
    expect(clock.read(instant(now + 20))).toBe(now + 5_020);
    clock.raiseTo(now + 9_000, instant(now + 20));
    expect(clock.read(instant(now + 20))).toBe(now + 9_000);
  });
});
