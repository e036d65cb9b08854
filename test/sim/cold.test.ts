/** New gateways and sleeping objects under faults. `npm run sim -- --mode cold` runs more seeds. */
import { expect, it } from "vitest";
import { exercise, runSeed } from "./exercise.ts";

it("[L37] all rules hold if each request reaches a new gateway, and objects need time to start", async () => {
  const { missing } = await exercise([1, 2], ["new-gateway", "object-start"], (seed) => ({
    cold: true,
    api: seed === 2,
  }));
  expect(missing).toEqual([]);
});

it("[U1] [X4] a new gateway whose clock is a day behind can miss a deadline while the leadership moves", async () => {
  const { counts } = await runSeed(524_300_071, { cold: true });
  expect(counts["client-deadline-passed"]).toBeGreaterThan(0);
});
