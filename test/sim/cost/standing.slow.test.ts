/** Bounds the monthly bill of what stays on, and checks the cheap way to call a service. Time is virtual. */
import { expect, it } from "vitest";
import { priceStandingUse, standingUses, withDeployment } from "./standing.ts";

it.for([
  { name: "watch", dollars: 6 },
  { name: "worker", dollars: 6 },
  { name: "followers", dollars: 30 },
  { name: "large-fleet", dollars: 180 },
] as const)("[L44] [E11] the use $name costs at most $dollars dollars a month", async ({ name, dollars }) => {
  const cost = await priceStandingUse(standingUses[name]);
  expect(cost.objectRequests).toBeGreaterThan(1e6);
  expect(cost.dollars).toBeLessThanOrEqual(dollars);
});

it.for([
  { name: "fleet", dollars: 28 },
  { name: "callers", dollars: 110 },
  { name: "followers", dollars: 55 },
] as const)(
  "[Z36] [S28] with a gateway for each program, the use $name costs at most $dollars dollars a month",
  async ({ name, dollars }) => {
    const cost = await priceStandingUse(standingUses[name], "own");
    expect(cost.objectRequests).toBeGreaterThan(1e6);
    expect(cost.dollars).toBeLessThanOrEqual(dollars);
  },
);

it("a sparse reader stays far below the free plan's 5 million read rows a day", async () => {
  const { rowsRead } = await priceStandingUse(standingUses.reader);
  expect(rowsRead / 30).toBeGreaterThan(0.5e6);
  expect(rowsRead / 30).toBeLessThan(2e6);
});

it("a caller that follows a service as in the guide avoids a removed instance within a second", async () =>
  withDeployment(async (deployment) => {
    const { world } = deployment;
    for (const name of ["a", "b"])
      await deployment.must(`PUT /services/web/${name}`, { address: "127.0.0.1", port: 80, ttl: 600 });
    const lastPickedAt = new Map<string, number>();
    deployment.start(async (synod, process) => {
      const followed = synod.service("web", { maxAge: 90 });
      void (async () => {
        for await (const _ of followed.changes());
      })().catch((error: unknown) => world.fail(error));
      for (;;) {
        lastPickedAt.set((await followed.pick()).instance, world.now);
        await process.sleep(10);
      }
    }, "weur");
    await world.run(20_000);
    const removedAt = world.now;
    await deployment.must("DELETE /services/web/a");
    await world.run(20_000);
    expect(lastPickedAt.get("a")).toBeGreaterThan(removedAt - 1_000);
    expect(lastPickedAt.get("a")).toBeLessThan(removedAt + 1_000);
    expect(lastPickedAt.get("b")).toBeGreaterThan(world.now - 1_000);
  }));
