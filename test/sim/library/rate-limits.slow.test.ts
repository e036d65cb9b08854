/** Rate limits with the real library against a simulated cluster. `npm run sim -- --mode limits` runs more seeds. */
import { expect, it } from "vitest";
import { exercise } from "../exercise.ts";

it("[K11] [K12] no interval has too many permits while links, processes and regions fail", async () => {
  const results = ["allowed", "allowed-locally", "refused", "refused-locally", "calls-shared"];
  const reached = ["small-reached", "large-reached", "reserved-reached"];
  const kinds = [...[...results, ...reached].map((kind) => `limit-${kind}`), "majority-down", "response-lost"];
  expect((await exercise([1, 2], kinds, () => ({ limits: true }))).missing).toEqual([]);
});
