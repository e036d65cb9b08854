/**
 * Runs a seed of each kind of simulation. The checkers judge the rules, but these tests demand no rare event, so no
 * seed goes stale. `npm run sim -- --all` runs fresh seeds.
 */
import { describe, expect, it } from "vitest";
import { simulate } from "./any-mode.ts";
import { kinds } from "./modes.ts";

describe.each(kinds)("the simulation of %s", (kind) => {
  // The odd seeds of `restart` are a kind of their own.
  it.each(kind === "restart" ? [2, 3] : [2])("breaks no rule with the seed %i", async (seed) => {
    expect((await simulate(kind, seed)).events).toBeGreaterThan(0);
  });
});
