/** New gateways in cities, under faults. `npm run sim -- --mode decisions --from 50 --seeds 25` runs more seeds. */
import { expect, it } from "vitest";
import { runSeed } from "./exercise.ts";

it.each([
  ["decisions", 50],
  ["changes", 50],
  ["restart", 50],
  ["restart", 51],
])("the mode %s breaks no rule with the seed %d, whose gateways are in cities", async (mode, seed) => {
  const { counts } = await runSeed(seed, { [mode]: true });
  expect(counts["request-in-city"]).toBeGreaterThan(10);
  expect(counts["call-queued"]).toBeGreaterThan(0);
});
