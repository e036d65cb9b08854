/**
 * Runs a few seeds of each kind of simulation. The checkers judge the rules, but these tests demand no rare event, so no
 * seed goes stale. `SYNOD_SEED` sets the first seed, and `SYNOD_SIM_SEEDS` their number.
 */
import { describe, expect, it } from "vitest";
import { firstSeed } from "../support/seed.ts";
import { runSeed } from "./exercise.ts";
import { clientFlags, modeNames } from "./modes.ts";
import type { RunResult } from "./run-options.ts";
import { runServices } from "./services/run.ts";

/** At least two, because odd and even seeds of the mode `restart` do different things. */
const count = Number(process.env["SYNOD_SIM_SEEDS"] ?? 2);
const seeds = Array.from({ length: count }, (_, at) => firstSeed + at);

async function simulate(kind: string, seed: number): Promise<RunResult> {
  if (kind === "services") return runServices({ seed });
  return runSeed(seed, kind === "keys" ? {} : { [kind]: true });
}

describe.each(["keys", ...clientFlags, ...modeNames])("the simulation of %s", (kind) => {
  it.each(seeds)("breaks no rule with the seed %d", async (seed) => {
    expect((await simulate(kind, seed)).events).toBeGreaterThan(0);
  });
});
