/** The sweep of outcomes and sessions over a thousand starts of a replica. */
import { describe, expect, it } from "vitest";
import { rowsAfterFiveDays } from "./five-days.ts";

describe("a replica that is evicted often keeps about a day of outcomes and sessions", () => {
  it("with one write for each start", () => {
    for (const rows of rowsAfterFiveDays(200, [1], 64)) expect(rows).toBeLessThan(210);
  });
});
