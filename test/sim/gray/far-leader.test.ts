/** Singapore leads, and a quiet app in Virginia reads and then writes. Time is virtual. */
import { expect, it } from "vitest";
import { Deployment } from "./deployment.ts";

const pauseMs = 15_000;

/** @returns the deployment after four rounds, in each of which Virginia writes once. */
async function afterRounds(reads: boolean): Promise<Deployment> {
  const deployment = await Deployment.ledBy("apac", "pacific");
  deployment.repeat(pauseMs, async () => {
    if (reads) await deployment.get("enam");
    await deployment.put("enam");
  });
  await deployment.world.run(4 * pauseMs);
  return deployment;
}

it("[L25] a read before each write does not depose a distant leader", async () => {
  const deployment = await afterRounds(true);
  expect(deployment.count("put")).toBe(4);
  expect(deployment.takeovers, "[L25] takeovers").toEqual([]);
});

it("[L25] if that leader hangs, a write after a read takes over no later than a write alone", async () => {
  const timeTakeover = async (reads: boolean): Promise<number> => {
    const deployment = await afterRounds(reads);
    deployment.hang("apac", true);
    await deployment.world.run(pauseMs);
    expect({ failures: deployment.failures, takeovers: deployment.takeovers.length }).toEqual({
      failures: 0,
      takeovers: 1,
    });
    return deployment.longestMs("put", "enam");
  };
  expect(await timeTakeover(true)).toBeLessThanOrEqual(await timeTakeover(false));
});
