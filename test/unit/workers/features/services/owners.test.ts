/** The header `Synod-Registration` on registrations, renewals and removals. */
import { expect, it } from "vitest";
import { instanceKey } from "../../../../../src/services/keys.ts";
import { storedRecord } from "../../../../../src/services/instance-parts.ts";
import { encodeInstance } from "../../../../../src/services/records.ts";
import { refOf } from "../../../../../workers/features/services/routes/service-bodies.ts";
import { serviceIn, instanceIn } from "../../../../../workers/http/routing/names.ts";
import { ConsulGateway } from "../../../../support/gateway/consul.ts";

const json = { "content-type": "application/json" };
const ownedByA = { ...json, "synod-registration": "a" };
const at = { address: "127.0.0.1", port: 1, ttl: 60 };
const path = "/services/web/w";

async function registered(): Promise<ConsulGateway> {
  const gateway = new ConsulGateway();
  await gateway.send("PUT", path, at, ownedByA);
  return gateway;
}

it.each([
  ["a", 200],
  ["b", 409],
  ["a b", 400],
])("[S15] a renewal and a removal with Synod-Registration %s get %d", async (owner, status) => {
  const gateway = await registered();
  const headers = { ...json, "synod-registration": owner };
  const renewed = await gateway.send("POST", "/services", { renew: [{ service: "web", instance: "w" }] }, headers);
  expect(renewed.text).toContain(`"status":${status}`);
  expect((await gateway.send("DELETE", path, undefined, headers)).status).toBe(status);
  expect((await gateway.send("GET", path)).status).toBe(status === 200 ? 404 : 200);
});

it.each([
  ["b@127.0.0.1:1", 200, 409],
  ["b@127.0.0.1:2", 409, 409],
  ["b@127.0.0.2:1", 409, 409],
  ["a@127.0.0.2:2", 200, 200],
  ["a@127.0.0.1", 400, 400],
])("[S15] with Synod-Registration %s, a renewal gets %d and a removal gets %d", async (owner, renewal, removal) => {
  const gateway = await registered();
  const headers = { ...json, "synod-registration": owner };
  const renewed = await gateway.send("POST", "/services", { renew: [{ service: "web", instance: "w" }] }, headers);
  expect(renewed.text).toContain(`"status":${renewal}`);
  expect((await gateway.send("DELETE", path, undefined, headers)).status).toBe(removal);
});

it.each([
  [{ tags: ["blue"] }, 200],
  [{ port: 2 }, 409],
  [{ address: "::1" }, 409],
])("[S15] after a registration without an owner that sets %j, the owner's removal gets %d", async (change, status) => {
  const gateway = await registered();
  await gateway.send("PUT", path, { ...at, ...change }, json);
  expect((await gateway.send("DELETE", path, undefined, ownedByA)).status).toBe(status);
});

it("[S15] a registration in bulk stores its owner", async () => {
  const gateway = await registered();
  const register = [{ service: "web", instance: "w", ...at }];
  await gateway.send("POST", "/services", { register }, { ...json, "synod-registration": "b" });
  expect((await gateway.send("DELETE", path, undefined, ownedByA)).status).toBe(409);
});

it("[S8] a repeated registration only renews the instance, with its owner or without any", async () => {
  const gateway = await registered();
  for (const headers of [ownedByA, json])
    expect((await gateway.send("PUT", path, at, headers)).text).toContain('"renewed":true');
});

it("Consul's API does not show the owner, and can still give the instance 16 tagged addresses", async () => {
  const gateway = await registered();
  const shown = async (): Promise<string> => (await gateway.send("GET", "/v1/agent/service/w")).text;
  expect(await shown()).toContain("lan_ipv4");
  expect(await shown()).not.toContain("owner");
  const place = { Address: at.address, Port: at.port };
  const TaggedAddresses = Object.fromEntries(Array.from({ length: 16 }, (_, index) => [`net${index}`, place]));
  await gateway.send("PUT", "/v1/agent/service/register", { Name: "web", ID: "w", ...place, TaggedAddresses });
  expect(await shown()).toContain("net15");
});

it("[S15] a removal spares a successor that registers between its reads and its write", async () => {
  const gateway = await registered();
  const { store } = gateway;
  const ref = refOf(serviceIn("web"), instanceIn("w"));
  const record = storedRecord((key) => store.driver.store.get(key), ref);
  if (record === null) throw new Error("the instance is not stored");
  const value = encodeInstance({ ...record, port: 2, owner: "b" });
  store.before = ({ type }) => {
    if (type === "write") store.do({ type: "put", key: instanceKey(ref), value, condition: { type: "always" } });
    return "answered";
  };
  expect((await gateway.send("DELETE", path, undefined, ownedByA)).status).toBe(409);
  expect((await gateway.send("GET", "/services/web")).text).toContain('"port":2');
});

it.each([
  [
    ["w", "other"],
    [200, 409],
  ],
  [
    ["other", "w"],
    [409, 200],
  ],
])("[S15] the renewals of %j are each compared with their own owner", async (instances, statuses) => {
  const gateway = await registered();
  await gateway.send("PUT", "/services/web/other", at, { ...json, "synod-registration": "b" });
  const renew = instances.map((instance) => ({ service: "web", instance }));
  const { text } = await gateway.send("POST", "/services", { renew }, ownedByA);
  expect(JSON.parse(text)).toMatchObject({ renew: statuses.map((status) => ({ status })) });
});
