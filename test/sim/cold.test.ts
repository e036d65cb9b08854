/** New gateways and sleeping objects under faults. `npm run sim -- --mode cold` runs more seeds. */
import { expect, it } from "vitest";
import { exercise } from "./exercise.ts";

it("[L37] all rules hold if each request reaches a new gateway, and objects need time to start", async () => {
  const { missing } = await exercise([1, 2], ["new-gateway", "object-start"], (seed) => ({
    cold: true,
    api: seed === 2,
  }));
  expect(missing).toEqual([]);
});
