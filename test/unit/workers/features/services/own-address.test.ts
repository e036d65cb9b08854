/** The header `If-Address` on renewals and removals. */
import { expect, it } from "vitest";
import { instanceKey } from "../../../../../src/services/keys.ts";
import { storedRecord } from "../../../../../src/services/instance-parts.ts";
import { encodeInstance } from "../../../../../src/services/records.ts";
import { refOf } from "../../../../../workers/features/services/routes/service-bodies.ts";
import { serviceIn, instanceIn } from "../../../../../workers/http/routing/names.ts";
import { ConsulGateway } from "../../../../support/gateway/consul.ts";

const json = { "content-type": "application/json" };
const path = "/services/web/w";

async function registered(): Promise<ConsulGateway> {
  const gateway = new ConsulGateway();
  await gateway.send("PUT", path, { address: "127.0.0.1", port: 1, ttl: 60 }, json);
  return gateway;
}

it.each([
  ["127.0.0.1:1", 200],
  ["127.0.0.1:2", 409],
  ["127.0.0.1", 400],
])("[S15] a renewal and a removal with If-Address %s get %d", async (address, status) => {
  const gateway = await registered();
  const headers = { ...json, "if-address": address };
  const renewed = await gateway.send("POST", "/services", { renew: [{ service: "web", instance: "w" }] }, headers);
  expect(renewed.text).toContain(`"status":${status}`);
  expect((await gateway.send("DELETE", path, undefined, headers)).status).toBe(status);
  expect((await gateway.send("GET", path)).status).toBe(status === 200 ? 404 : 200);
});

it("[S15] If-Address may have an IPv6 address in brackets and in capitals", async () => {
  const gateway = new ConsulGateway();
  await gateway.send("PUT", path, { address: "::ffff:7f00:1", port: 1 }, json);
  expect((await gateway.send("DELETE", path, undefined, { "if-address": "[::FFFF:7F00:1]:1" })).status).toBe(200);
});

it("[S15] a removal spares a successor that registers between its reads and its write", async () => {
  const gateway = await registered();
  const { store } = gateway;
  const ref = refOf(serviceIn("web"), instanceIn("w"));
  const record = storedRecord((key) => store.driver.store.get(key), ref);
  if (record === null) throw new Error("the instance is not stored");
  const value = encodeInstance({ ...record, port: 2 });
  store.before = ({ type }) => {
    if (type === "write") store.do({ type: "put", key: instanceKey(ref), value, condition: { type: "always" } });
    return "answered";
  };
  expect((await gateway.send("DELETE", path, undefined, { "if-address": "127.0.0.1:1" })).status).toBe(409);
  expect((await gateway.send("GET", "/services/web")).text).toContain('"port":2');
});
