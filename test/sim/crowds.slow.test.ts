/** Concurrent reads in simulated clusters: some use a gateway's cache, and some share one request. */
import { expect, it } from "vitest";
import { exercise } from "./exercise.ts";

it("[R1] [R3] [R4] [R5] hold for concurrent reads that share requests", async () => {
  const { counts } = await exercise([1, 2, 3], [], () => ({ crowds: true }));
  expect(counts["read-remembered"]).toBeGreaterThan(30);
});
