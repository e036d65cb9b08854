/** New gateways and sleeping objects under faults. `npm run sim -- --mode cold` runs more seeds. */
import { expect, it } from "vitest";
import { exercise } from "./exercise.ts";
import { Deployment } from "./gray/deployment.ts";

it("[L37] all rules hold if each request reaches a new gateway, and objects need time to start", async () => {
  const { missing } = await exercise([1, 2], ["new-gateway", "object-start"], (seed) => ({
    cold: true,
    api: seed === 2,
  }));
  expect(missing).toEqual([]);
});

it.each([
  ["fails no write", false, [null, null]],
  ["fails only its first write if its replica hangs", true, ["deadline-passed", null]],
])("[X4] a new gateway whose clock is a day behind %s", async (_, hangs, problems) => {
  const deployment = await Deployment.ledBy("wnam", "distant");
  const { cluster, driver, world } = deployment;
  cluster.gateway("weur").clock.step(-86_400_000);
  if (hangs) deployment.hang("weur", false);
  driver.begin(async () => {
    await deployment.put("weur");
    await deployment.put("weur");
  });
  await world.run(10_000);
  const writes = driver.asked.filter(({ client }) => client === "weur");
  expect(writes.map(({ problem }) => problem)).toEqual(problems);
  expect(writes.at(-1)?.reply).toMatchObject({ outcome: { type: "put" } });
});
