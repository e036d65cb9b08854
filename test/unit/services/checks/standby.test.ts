/** How long a standby Checker waits. */
import { expect, it } from "vitest";
import { newStandby, refused, silenceMs, waitFor } from "../../../../src/services/checks/standby.ts";
import { limits } from "../../../../src/support/limits.ts";
import { checks } from "../../../support/store/service-examples.ts";
import { front, passing, placed } from "./scheduler-shell.ts";

it("[S10] leaves the Checker in charge two rounds of its checks to report and to object", () => {
  const slow = placed({ ...front, intervalMs: 60_000 }, passing);
  expect(waitFor([slow])).toBe(120_000);
  expect(waitFor([slow, placed({ ...front, intervalMs: 1000 }, passing)])).toBe(2 * limits.services.checkReportMs);
  expect(waitFor([placed({ ...checks[4], deregisterAfterMs: 60_000 }, passing)])).toBe(30_000);
  expect(waitFor([])).toBe(newStandby.waitMs);
});

it("[S11] runs the checks of a silent Checker after 40 s, or after four intervals", () => {
  const takesOverAfter = (intervalMs: number): number => {
    const waitMs = waitFor([placed({ ...front, intervalMs }, passing)]);
    return silenceMs({ waitMs, record: null }, 0) + waitMs;
  };
  expect([1_000, 10_000, 60_000].map(takesOverAfter)).toEqual([40_000, 40_000, 240_000]);
});

it("[S10] a second standby leaves the first one time to take over", () => {
  const first = silenceMs(newStandby, 0) + newStandby.waitMs;
  expect(silenceMs(newStandby, 1)).toBeGreaterThan(first);
});

it("[S10] waits longer after each objection, but not for ever", () => {
  let standby = newStandby;
  for (let turn = 0; turn < 20; turn += 1) {
    const next = refused(standby);
    expect(next.waitMs).toBeGreaterThanOrEqual(standby.waitMs);
    standby = next;
  }
  expect(standby).toEqual({ waitMs: limits.services.checkListAgeMs, record: null });
});
