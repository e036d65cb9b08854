/** The back-off doubles with each attempt, has a maximum, and has jitter. */
import { describe, expect, it } from "vitest";
import { backOffMs, nextPause, pauseAfter } from "../../../src/support/timing/back-off.ts";
import { seededRandom } from "../../../src/support/random.ts";

const drawing = (value: number) => ({ next: () => value });

describe("a back-off", () => {
  it("doubles with every failure, up to the maximum", () => {
    const waits = [0, 1, 2, 3, 10, 100, 5_000].map((failures) => backOffMs(failures, 50, 350, drawing(1)));
    expect(waits).toEqual([50, 100, 200, 350, 350, 350, 350]);
  });

  it("is the same series if the caller keeps its last pause", () => {
    expect([0, 50, 100, 200, 350].map((lastMs) => nextPause(lastMs, 50, 350))).toEqual([50, 100, 200, 350, 350]);
  });

  it("[L3] grows by another factor through products, which every runtime rounds alike", () => {
    expect(pauseAfter(3, 1_000, 60_000, 1.1)).toBe(1_000 * 1.1 * 1.1 * 1.1);
  });

  it("is at least half of the doubled pause", () => {
    expect([0, 1, 9].map((failures) => backOffMs(failures, 50, 350, drawing(0)))).toEqual([25, 50, 175]);
  });

  it("differs between callers that failed together", () => {
    const random = seededRandom(1);
    const waits = Array.from({ length: 100 }, () => backOffMs(3, 50, 5_000, random));
    expect(new Set(waits).size).toBe(100);
    expect(Math.min(...waits)).toBeGreaterThanOrEqual(200);
    expect(Math.max(...waits)).toBeLessThan(400);
  });
});
