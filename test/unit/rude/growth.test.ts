/** The rude clients' check of memory tells a leak from a heap that warms up. */
import { expect, it } from "vitest";
import { compareHalves } from "../../stress/rude/growth.ts";
import type { Heap } from "../../stress/rude/heap.ts";

/** A heap in which objects start and caches fill during the first rounds. */
function warming(round: number): Heap {
  const filled = 1 - Math.exp(-round / 4);
  return { handles: 20_000 + 3_500 * filled, bytes: 10e6 + 90e6 * filled };
}

/** @returns the figures of each leak in a run of 30 rounds. */
function leaksIn(heapAfter: (round: number) => Heap): readonly string[] {
  const growths = compareHalves({ start: heapAfter(0), middle: heapAfter(15), end: heapAfter(30) });
  return growths.filter(({ isLeak }) => isLeak).map(({ text }) => text);
}

it("passes a heap that warms up, however much it grows", () => {
  expect(leaksIn(warming)).toEqual([]);
  expect(leaksIn((round) => ({ handles: 10 * warming(round).handles, bytes: 10 * warming(round).bytes }))).toEqual([]);
});

it("passes a steady heap that varies a little", () => {
  expect(leaksIn((round) => (round < 30 ? { handles: 9_000, bytes: 9e6 } : { handles: 9_200, bytes: 11e6 }))).toEqual(
    [],
  );
});

it("finds handles that leak in each round, also while the heap warms up", () => {
  expect(leaksIn((round) => ({ ...warming(round), handles: warming(round).handles + 100 * round }))).toEqual([
    "from 20000 handles, the first half has added 4918 handles, and the second 1580 handles (at most 1229 handles)",
  ]);
});

it("finds bytes that leak in each round, far below the budget of the caches", () => {
  expect(leaksIn((round) => ({ handles: 9_000, bytes: 10e6 + 1e6 * round }))).toEqual([
    "from 10.0 MB, the first half has added 15.0 MB, and the second 15.0 MB (at most 8.0 MB)",
  ]);
});
