/** More seeds of the run in `early-reads.ts`. */
import { beforeEach, expect, it } from "vitest";
import { digestAtOnce } from "../../support/gateway/http.ts";
import { readUnderFaults } from "./early-reads.ts";

beforeEach(digestAtOnce);

it("[R20] no read misses a write under cuts, hangs, restarts, restored rows and a change of regions", async () => {
  let moves = 0;
  for (let seed = 2; seed < 6; seed += 1) {
    const { missed, early, answered, hasMoved } = await readUnderFaults(seed, 30_000);
    expect(missed, `[R20] reads that have missed a write, seed ${seed}`).toEqual([]);
    expect(Math.min(early, answered), `reads with seed ${seed}`).toBeGreaterThan(10);
    moves += Number(hasMoved);
  }
  expect(moves).toBeGreaterThan(1);
});
