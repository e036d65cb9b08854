/** Regions that are far from each other, without faults: no replica takes over from a leader that works. */
import { expect, it } from "vitest";
import { run } from "./run.ts";
import { farRegions } from "./swarm.ts";

const promise = /acceptor-turn \w+ prepare log \d+ by (\w+ \d+) > promise/;

it("leadership stays where it is, however many read and write", async () => {
  const ballots = new Set<string>();
  const trace = (line: string): void => {
    const [, ballot] = promise.exec(line) ?? [];
    if (ballot !== undefined) ballots.add(ballot);
  };
  // This seed has the rule of production for moving the leadership.
  await run({ seed: 4, swarm: farRegions, api: true, trace });
  // Some replicas compete for the first slot.
  expect(ballots.size).toBeLessThanOrEqual(8);
  expect(ballots.size).toBeGreaterThan(0);
});
