/**
 * Runs two seeds of each kind of simulation. The checkers judge the rules, but these tests demand no rare event, so no
 * seed goes stale. `npm run sim -- --all` runs fresh seeds.
 */
import { describe, expect, it } from "vitest";
import { runSeed } from "./exercise.ts";
import { kinds, selectionOf } from "./modes.ts";
import type { RunResult } from "./run-options.ts";
import { runServices } from "./services/run.ts";

async function simulate(kind: (typeof kinds)[number], seed: number): Promise<RunResult> {
  if (kind === "services") return runServices({ seed });
  return runSeed(seed, selectionOf(kind));
}

describe.each(kinds)("the simulation of %s", (kind) => {
  it("breaks no rule with the seed 2", async () => {
    expect((await simulate(kind, 2)).events).toBeGreaterThan(0);
  });

  // In several modes, every third seed changes the regions, which the mode `changes` does with each seed. Only the odd
  // seeds of `restart` are a kind of their own.
  it("breaks no rule with the seed 3", { tags: kind === "restart" ? [] : "repeat" }, async () => {
    expect((await simulate(kind, 3)).events).toBeGreaterThan(0);
  });
});

it(
  "[L35] a replica answers after a pause of its loads that has begun after the repair",
  { tags: "repeat" },
  async () => {
    expect((await simulate("keys", 9_140_002)).events).toBeGreaterThan(0);
  },
);
