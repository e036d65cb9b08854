/**
 * Runs a seed of each kind of simulation. The checkers judge the rules, but these tests demand no rare event, so no
 * seed goes stale. `npm run sim -- --all` runs fresh seeds.
 */
import { describe, expect, it } from "vitest";
import { simulate } from "./any-mode.ts";
import { runSeed } from "./exercise.ts";
import { modeNames } from "./modes.ts";

// These seeds select three regions, which cost half as much as five.
it.each([
  { clients: "keys, the registry and crowds", seed: 19, options: { registry: true, crowds: true } },
  { clients: "the API", seed: 19, options: { api: true } },
])("the simulation of $clients breaks no rule with the seed $seed", async ({ seed, options }) => {
  expect((await runSeed(seed, options)).events).toBeGreaterThan(0);
});

describe.each(modeNames)("the simulation of %s", (mode) => {
  // The odd seeds of `restart` are a kind of their own.
  it.each(mode === "restart" ? [2, 3] : [2])("breaks no rule with the seed %i", async (seed) => {
    expect((await simulate(mode, seed)).events).toBeGreaterThan(0);
  });
});
