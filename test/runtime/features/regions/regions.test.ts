/** What only the real objects show of a change of regions. `test/unit/workers/features/regions` has the protocol. */
import { env } from "cloudflare:workers";
import { expect, it } from "vitest";
import { isolateMemory } from "../../../../workers/isolate/memory.ts";
import { freshNamespace, postJson, put, until } from "../../api.ts";
import { Socket } from "../../watching.ts";
import { reportsOf } from "../../../../workers/replica-client/current-regions.ts";

it("[M22] a replica that has left closes its WebSockets, and sends new ones on", async () => {
  const ns = freshNamespace();
  await put(`${ns}/kv/a`, "1");
  const before = await Socket.open(ns, "?key=a");
  const request = { regions: ["eeur", "apac", "oc"], epoch: 0, id: "operator" };
  await until("the change", async () => ((await postJson(`${ns}/regions`, request)).status === 200 ? true : null));
  expect(await before.closed).toEqual([1012, expect.stringContaining("left this region")]);
  await put(`${ns}/kv/a`, "2");
  reportsOf({ memory: isolateMemory }).delete({
    config: { cluster: env.SYNOD_CLUSTER },
    namespace: ns.slice("/ns/".length),
  });
  const after = await Socket.open(ns, "?key=a&revision=3");
  expect((await after.events()).events).toMatchObject([{ value: "2" }]);
  after.socket.close();
});
