/** Concurrent reads of decisions at one gateway. */
import { expect, it } from "vitest";
import { Memory } from "../../../../../workers/isolate/memory.ts";
import { AcceptorObjects } from "../../../../support/acceptor-objects.ts";
import { Gateway, rule } from "../../../../support/gateway/permissions.ts";
import { decideEach, hanging, idsOf, warmed } from "./observing.ts";

it.each(["no region", "weur"])("[R17] reads share calls while %s hangs, and each gets its result", async (region) => {
  const { deployment, gateway } = await warmed();
  const decided = idsOf(5);
  await decideEach(deployment.gateway("enam"), decided);
  deployment.fate = hanging(region);
  const ids = [...idsOf(20), ...idsOf(20)];
  const calls = await deployment.callsOf(async () => {
    const responses = await deployment.until(Promise.all(ids.map(async (id) => gateway.start(`GET /decisions/${id}`))));
    const results = responses.map(({ status, json }) => json["value"] ?? status);
    expect(results).toEqual(ids.map((id) => (decided.includes(id) ? id : 404)));
  });
  expect(calls.length).toBeLessThanOrEqual(15);
});

it("[R16] [Z2] each shared read is permitted by its own token", async () => {
  const gateway = new Gateway();
  gateway.context = { ...gateway.context, coalesces: true, transport: { call: new AcceptorObjects().transport } };
  await gateway.root.must("PUT /decisions/first", "value");
  const tokens = ["a/", "b/", "a/"].map((prefix) => gateway.token(rule("decisions", "read", prefix)));
  const reads = tokens.flatMap((token) => ["a/1", "b/1"].map(async (id) => token.send(`GET /decisions/${id}`)));
  expect((await Promise.all(reads)).map(({ status }) => status)).toEqual([404, 403, 403, 404, 404, 403]);
});

it("[R17] concurrent reads of one id from two sets of acceptors each get their own value", async () => {
  const withValue = async (value: string): Promise<Gateway> => {
    const gateway = new Gateway();
    gateway.context = { ...gateway.context, coalesces: true, transport: { call: new AcceptorObjects().transport } };
    await gateway.root.must("PUT /decisions/a", value);
    // The writer's memory has the value already.
    gateway.context = { ...gateway.context, memory: new Memory() };
    return gateway;
  };
  const shop = await withValue("shop");
  const bank = await withValue("bank");
  const reads = [shop, bank, shop, bank].map(async ({ root }) =>
    root.must("GET /decisions/a", undefined, { accept: "application/json" }),
  );
  expect((await Promise.all(reads)).map((json) => json["value"])).toEqual(["shop", "bank", "shop", "bank"]);
});
