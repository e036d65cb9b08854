/** The merging of the entries of a rate limit. */
import { expect, it } from "vitest";
import { standingOf, withEntry, type PermitEntry } from "../../../../src/store/rate-limits/permits.ts";
import { limits } from "../../../../src/support/limits.ts";

it("[K11] a permit counts for its whole period, also if it merges with permits of a shorter period", () => {
  const [minute, hour, calls] = [60_000, 3_600_000, limits.rateLimits.entries + 1];
  for (let long = 0; long < calls; long += 1) {
    let entries: readonly PermitEntry[] = [];
    for (let at = 0; at < calls; at += 1) entries = withEntry(entries, [at, 1, at + (at === long ? hour : minute)], at);
    expect(entries.length).toBeLessThan(calls);
    expect(standingOf(entries, { limit: 1, perMs: hour, cost: 1 }, hour - 1).remaining).toBe(0);
  }
});
