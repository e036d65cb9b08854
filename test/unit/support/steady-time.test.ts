/** Time for timeouts: setting the clock back neither lengthens a pause nor reduces an age. */
import { expect, test } from "vitest";
import { instant } from "../../../src/support/brand.ts";
import { SteadyTime } from "../../../src/support/timing/steady-time.ts";

const hourMs = 3_600_000;

test("[T3] a pause lasts as long as it was to, though the clock is set back by an hour meanwhile", () => {
  const time = new SteadyTime();
  const start = time.read(instant(10 * hourMs));
  const until = start + 1_000;
  time.read(instant(9 * hourMs));
  expect(time.read(instant(9 * hourMs + 500))).toBeLessThan(until);
  expect(time.read(instant(9 * hourMs + 1_000))).toBeGreaterThanOrEqual(until);
});

test("[R4] distinguishes times before and after the clock was set back", () => {
  const time = new SteadyTime();
  const before = time.read(instant(1_000));
  expect(before).toBeGreaterThan(time.setBackAt);
  const after = time.read(instant(999));
  expect(before).toBeLessThan(time.setBackAt);
  expect([after, time.now]).toEqual([time.setBackAt, time.setBackAt]);
});
