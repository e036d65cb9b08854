/** A replica's alarm whose work fails, in workerd. */
import { evictDurableObject, runDurableObjectAlarm, runInDurableObject } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { expect, it } from "vitest";
import { freshNamespace, postJson } from "../api.ts";

it("[E6] an alarm that cannot start its replica sets the next one", async () => {
  const ns = freshNamespace();
  expect((await postJson(`${ns}/leases`, { ttl: 3_600 })).status).toBe(201);
  const replica = env.REPLICA.get(env.REPLICA.idFromName(`${ns.slice("/ns/".length)}/wnam`));
  await runInDurableObject(replica, async (_, { storage }) => {
    storage.sql.exec("UPDATE formats SET number = 99, version = '9.8.7'");
    await storage.setAlarm(Date.now() + 3_600_000);
  });
  await evictDurableObject(replica);
  expect(await runDurableObjectAlarm(replica)).toBe(true);
  expect(await runInDurableObject(replica, async (_, { storage }) => storage.getAlarm())).not.toBeNull();
  const place = await (replica as unknown as { place(address: object): Promise<string> }).place({
    namespace: "",
    region: "wnam",
  });
  expect(JSON.parse(place)).toMatchObject({ alarm: { kind: "failed" } });
  await runInDurableObject(replica, async (_, { storage }) => storage.deleteAlarm());
});
