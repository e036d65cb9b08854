/** The scenarios with one seed each. `npm run suite -- time` is the long form. */
import { describe, expect, it } from "vitest";
import { runScenario } from "./run.ts";
import { scenarios } from "./scenarios.ts";
import { worlds } from "./worlds.ts";

describe("the estimator in a simulated world", () => {
  it.each(scenarios)("$name: $why", (scenario) => {
    const result = runScenario(scenario);
    expect(result.faults).toEqual([]);
    expect(result.rounds).toBeGreaterThan(10);
  });

  it("is the same every time from the same seed", () => {
    const [first] = scenarios;
    if (first === undefined) throw new Error("no scenario");
    expect(runScenario(first)).toEqual(runScenario(first));
    expect(runScenario(first)).not.toEqual(runScenario({ ...first, seed: 2 }));
  });

  it.each(worlds)("the truth is never outside its bound: $name", (world) => {
    const { violations, rounds } = runScenario(world);
    expect(violations).toBe(0);
    expect(rounds).toBeGreaterThan(10);
  });
});
