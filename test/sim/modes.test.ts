/**
 * Runs a few seeds of each kind of simulation. The checkers judge the rules, but these tests demand no rare event, so no
 * seed goes stale. `npm run sim -- --all` runs fresh seeds.
 */
import { describe, expect, it } from "vitest";
import { runSeed } from "./exercise.ts";
import { kinds, selectionOf } from "./modes.ts";
import type { RunResult } from "./run-options.ts";
import { runServices } from "./services/run.ts";

/** Odd and even seeds of the mode `restart` do different things. In several modes, every third seed changes the regions. */
const seeds = [2, 3];

async function simulate(kind: (typeof kinds)[number], seed: number): Promise<RunResult> {
  if (kind === "services") return runServices({ seed });
  return runSeed(seed, selectionOf(kind));
}

describe.each(kinds)("the simulation of %s", (kind) => {
  it.each(seeds)("breaks no rule with the seed %d", async (seed) => {
    expect((await simulate(kind, seed)).events).toBeGreaterThan(0);
  });
});
