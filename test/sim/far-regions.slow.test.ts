/** Regions that are far from each other, without faults: no replica takes over from a leader that works. */
import { expect, it } from "vitest";
import { run } from "./run.ts";
import { farRegions } from "./swarm.ts";

const promise = /acceptor-turn \w+ prepare log \d+ by (\w+ \d+) > promise/;

// These seeds have the rule of production for moving the leadership. A single seed can miss a needless takeover.
it.each([4, 14, 24])("leadership stays where it is, however many read and write (seed %d)", async (seed) => {
  const ballots = new Set<string>();
  const trace = (line: string): void => {
    const [, ballot] = promise.exec(line) ?? [];
    if (ballot !== undefined) ballots.add(ballot);
  };
  await run({ seed, swarm: farRegions, api: true, trace });
  // Some replicas compete for the first slot.
  expect(ballots.size).toBeLessThanOrEqual(8);
  expect(ballots.size).toBeGreaterThan(0);
});
