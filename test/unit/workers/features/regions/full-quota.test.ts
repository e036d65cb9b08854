/** The history at the quota, with the real sizes of the replicas' databases. */
import { expect, it } from "vitest";
import { Deployment } from "./deployment.ts";

const large = "x".repeat(100_000);

async function filled(write: (count: number) => string) {
  const deployment = new Deployment();
  deployment.measuresSizes = true;
  const gateway = deployment.gateway("wnam");
  await gateway.must("PUT /quota", { bytes: 1_000_000 });
  const { revision } = (await gateway.must("PUT /kv/config", "good")).json;
  for (let count = 0; (await gateway.send(write(count), large)).status !== 507; count += 1)
    expect(count).toBeLessThan(100);
  return { deployment, gateway, revision: Number(revision) };
}

it("[O5] a mistake that fills the quota can be undone, although a key has expired", async () => {
  const { deployment, gateway, revision } = await filled((count) =>
    count === 0 ? "PUT /kv/other?ttl=5" : "PUT /kv/config",
  );
  for (let minutes = 0; minutes < 50; minutes += 10) {
    await deployment.pass(600_000);
    expect((await gateway.send("GET /kv/other")).status).toBe(404);
    expect((await gateway.send("PUT /kv/config", large)).status).toBe(507);
  }
  expect((await gateway.must(`GET /kv/config?revision=${revision}`)).text).toBe("good");
});

it("[O5] expired keys free the quota after the history's hour, without a compaction", async () => {
  const { deployment, gateway } = await filled((count) => `PUT /kv/cache/${count}?ttl=30`);
  const statuses: number[] = [];
  for (let minutes = 0; minutes < 75; minutes += 5) {
    await deployment.pass(300_000);
    statuses.push((await gateway.send("PUT /kv/new", "v")).status);
  }
  expect([statuses[0], statuses.at(-1)]).toEqual([507, 200]);
});
