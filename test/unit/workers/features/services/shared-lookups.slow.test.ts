/** Hundreds of clients that wait for a change of one service. */
import { expect, it } from "vitest";
import { initialized } from "../regions/deployment.ts";

const address = { address: "127.0.0.1", port: 80, ttl: 3_600 };

it("[R17] a change costs 300 waiting clients at most 20 calls", async () => {
  const { deployment, gateway } = await initialized();
  const { json } = await gateway.must("PUT /services/web/a", address);
  const path = `/services/web?index=${String(json["revision"])}`;
  const waiting = Promise.all(Array.from({ length: 300 }, async () => gateway.start(`GET ${path}`)));
  await deployment.pass(2_000);
  const calls = await deployment.callsOf(async () => {
    await gateway.must("PUT /services/web/b", address);
    for (const response of await deployment.until(waiting)) expect(response.json["instances"]).toHaveLength(2);
  });
  expect(calls.filter(({ port }) => port === "client").length).toBeLessThanOrEqual(20);
});
