import { expect, it } from "vitest";
import { initialized } from "../regions/deployment.ts";

it("[R17] attempts at a held lock share the reads of its holder", async () => {
  const { deployment, gateway } = await initialized();
  await gateway.must("POST /locks/a", { ttl: 600 });
  const calls = await deployment.callsOf(async () => {
    const attempts = Array.from({ length: 30 }, async () => gateway.start("POST /locks/a", { ttl: 600 }));
    for (const { status } of await deployment.until(Promise.all(attempts))) expect(status).toBe(409);
  });
  expect(calls.filter(({ port }) => port === "client").length).toBeLessThan(10);
});
