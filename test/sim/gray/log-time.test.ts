/** What a gateway learns about the log's time from a replica that is cut off. wnam leads, and weur is cut off. */
import { expect, it } from "vitest";
import type { ClientReply } from "../../../src/replica/messages.ts";
import { cutOff } from "../faults/links.ts";
import { Deployment, key } from "./deployment.ts";

const localRead = {
  type: "read",
  consistency: { type: "local", maxAgeMs: null },
  query: { type: "get", key },
} as const;

/** @returns a deployment whose replica in weur knows the log's time, and has noticed the cut. */
async function afterCut(): Promise<Deployment> {
  const deployment = await Deployment.ledBy("wnam", "distant");
  const { world, cluster, driver } = deployment;
  driver.begin(async () => deployment.put("weur"));
  await world.run(1_000);

  cutOff(cluster, "weur", "both", "objects");
  driver.begin(async () => deployment.put("weur"));
  await world.run(20_000);
  return deployment;
}

/** @returns the problem of the write's first attempt, or null. */
async function readThenWrite(deployment: Deployment): Promise<string | null | undefined> {
  const { world, cluster, driver } = deployment;
  driver.begin(async () => {
    const heard = await driver.hear<ClientReply>((tell) => cluster.gateway("weur").ask(localRead, tell), 1_000);
    expect(heard).toMatchObject({ answer: { type: "result" } });
    await deployment.put("weur");
  });

  const writesBefore = driver.asked.length;
  await world.run(10_000);
  return driver.asked[writesBefore]?.problem;
}

it("[X4] a local read at a replica whose time is behind does not spoil the next write", async () => {
  const deployment = await afterCut();
  deployment.cluster.replica("weur").clock.freeze();
  await deployment.world.run(355_000);

  expect(await readThenWrite(deployment), "[X4] the problem of a gateway that knew the time").toBeNull();
});

it("[X4] a new gateway whose clock is a day behind learns the time from that replica", async () => {
  const deployment = await afterCut();
  const gateway = deployment.cluster.gateway("weur");
  gateway.clock.step(-86_400_000);
  gateway.restart();

  expect(await readThenWrite(deployment), "[X4] the problem of a new gateway").toBeNull();
});
