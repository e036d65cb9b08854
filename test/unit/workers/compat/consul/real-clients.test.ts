/** Requests that Consul's clients send in practice, and checks of the registry's format 1. */
import { describe, expect, it } from "vitest";
import { markOf } from "../../../../../src/services/migrations/0004-checks-of-all-machines.ts";
import { setState } from "../../../../../src/services/checks/states.ts";
import { nodeMaintenance } from "../../../../../src/services/health.ts";
import { agentNode, nodeCheckKey } from "../../../../../src/services/keys.ts";
import { findInstance } from "../../../../../src/services/lookup.ts";
import type { CheckDefinition } from "../../../../../src/services/model.ts";
import { registerAll } from "../../../../../src/services/register.ts";
import { Store } from "../../../../../src/store/store.ts";
import { checks, instanceOf } from "../../../../support/store/service-examples.ts";
import { ConsulGateway, type ById, type Json } from "../../../../support/gateway/consul.ts";

const register = "/v1/agent/service/register";

describe("a path with a repeated slash", () => {
  it.each([
    ["GET", "/v1/kv//app/?recurse&index=9", 301, "/v1/kv/app/?recurse&index=9"],
    ["GET", "/ns/a/agent/h/v1/kv/app//name", 301, "/ns/a/agent/h/v1/kv/app/name"],
    ["GET", "/v1//catalog/nodes", 301, "/v1/catalog/nodes"],
    ["PUT", "/v1//session/create", 308, "/v1/session/create"],
  ])("is redirected: %s %s", async (method, path, status, location) => {
    const answer = await new ConsulGateway().send(method, path);
    expect([answer.status, answer.headers.get("location")]).toEqual([status, location]);
  });

  it.each(["", "/ns/a", "/agent/h"])("is served if it comes from the base address %s/", async (base) => {
    const consul = new ConsulGateway();
    await consul.put(`${base}//v1/kv/name`, "x");
    expect(await consul.get(`${base}//v1/kv/name`)).toMatchObject([{ Key: "name" }]);
  });

  it("still names a key that is stored with it", async () => {
    const consul = new ConsulGateway();
    await consul.put("/v1/kv//app/name", "x");
    for (const path of ["/app/name", "/app/?recurse"])
      expect(await consul.get(`/v1/kv/${path}`)).toMatchObject([{ Key: "/app/name" }]);
    expect(await consul.get("/v1/kv//app/?keys")).toEqual(["/app/name"]);
  });
});

it("an agent finds its own node before its first service, and no other", async () => {
  const consul = new ConsulGateway();
  const agent = "/agent/host-1/v1/catalog";
  expect(await consul.get(`${agent}/node/host-1`)).toMatchObject({ Node: { Node: "host-1" }, Services: {} });
  expect(await consul.get(`${agent}/node-services/host-1`)).toMatchObject({ Node: { Node: "host-1" }, Services: [] });
  expect(await consul.get(`${agent}/nodes`)).toMatchObject([{ Node: "host-1" }, { Node: "synod" }]);
  expect(await consul.get(`${agent}/node/host-2`)).toBeNull();
  await consul.put(`${agent}/register`, { Node: "host-1", SkipNodeUpdate: true, Service: { Service: "web" } });
  expect(await consul.get("/v1/catalog/service/web")).toMatchObject([{ Node: "host-1", Address: "127.0.0.1" }]);
});

describe("a transaction", () => {
  const all = (Verb: string, more: object = {}) =>
    Array.from({ length: 128 }, (_, at) => ({ KV: { Verb, Key: `k${at}`, Flags: 1, ...more } }));

  it("has up to 128 operations, and an empty list if they have no results", async () => {
    const consul = new ConsulGateway();
    const { ID } = JSON.parse((await consul.send("PUT", "/v1/session/create")).text) as Json;
    await consul.put("/v1/txn", all("lock", { Session: ID }));
    expect(await consul.get("/v1/kv/?keys")).toHaveLength(128);
    expect((await consul.send("PUT", "/v1/txn", all("delete"))).text).toBe('{"Results":[],"Errors":null}');
  });

  it("may be empty", async () => new ConsulGateway().put("/v1/txn"));
});

describe("a registration", () => {
  it("keeps a long tag", async () => {
    const consul = new ConsulGateway();
    const tag = "e".repeat(5_000);
    await consul.put(register, { Name: "web", Tags: [tag] });
    expect(await consul.get("/v1/catalog/services")).toEqual({ web: [tag] });
    expect(await consul.get("/v1/health/service/web")).toMatchObject([{ Service: { Tags: [tag] } }]);
  });

  it("may have an empty sidecar", async () =>
    new ConsulGateway().put(register, { Name: "web", Connect: { SidecarService: {} } }));

  it.each([
    ["health/service/orders-api", 'Service.Service == "orders-api"'],
    ["health/service/orders-api", 'Service.Service == "Orders-API"'],
    ["catalog/service/orders-api", 'ServiceName matches "^orders"'],
    ["health/state/critical", 'ServiceName == "orders-api"'],
  ])("with capitals is found in %s by %s", async (path, filter) => {
    const consul = new ConsulGateway();
    await consul.put(register, { Name: "Orders-API", Check: { TTL: "1h" } });
    expect(await consul.get(`/v1/${path}?filter=${encodeURIComponent(filter)}`)).toHaveLength(1);
    expect(await consul.get(`/v1/${path}?filter=${encodeURIComponent(`not ${filter}`)}`)).toHaveLength(0);
  });

  it.each([
    [register, { service: { name: "web" } }, '"service"'],
    [register, { Services: [{ name: "web" }] }, '"Services"'],
    ["/v1/agent/check/register", { check: { name: "disk", ttl: "5s" } }, '"check"'],
  ])("at %s in the form of a configuration file is told so: %j", async (path, body, wrapper) => {
    const refusal = await new ConsulGateway().refused("PUT", path, body);
    expect(refusal).toEqual([400, expect.stringContaining(`wrapped in ${wrapper}`)]);
  });

  it("with a timeout in nanoseconds is told so", async () => {
    const consul = new ConsulGateway();
    const Check = { HTTP: "https://example.org/", Interval: "10s", Timeout: 5 };
    const { headers } = await consul.send("PUT", register, { Name: "web", Check });
    expect(headers.get("synod-warning")).toBe('Check.Timeout is 5 nanoseconds: for seconds, write "5s"');
  });
});

describe("a duration without a unit", () => {
  const HTTP = "https://example.org/";

  it.each([
    [{ TTL: "1001ms" }, "TTL expired", { ttlMs: 1001 }],
    [{ TTL: 30 }, "TTL expired", { ttlMs: 1000 }],
    [{ TTL: "9s", DeregisterCriticalServiceAfter: "60001ms" }, "TTL expired", { deregisterAfterMs: 60_001 }],
    [{ TTL: "9s", DeregisterCriticalServiceAfter: 600 }, "TTL expired", { deregisterAfterMs: 60_000 }],
    [{ HTTP, Interval: 10 }, "GET: no answer within 1 s", { intervalMs: 1000 }],
    [{ HTTP, Interval: "1s", Timeout: "1ms" }, "GET: no answer within 1 ms", { timeoutMs: 1 }],
  ])("is not guessed from the stored form of %j when the check fails with %j", async (Check, output, stored) => {
    const consul = new ConsulGateway();
    await consul.put(register, { Name: "web", Check });
    const { instance } = findInstance(consul.store.driver.store, agentNode, instanceOf("web"));
    const [check] = instance?.checks ?? [];
    if (instance === null || check === undefined) throw new Error("not registered");
    consul.store.do(setState(instance, check, { status: "critical", output }));
    const json = (await consul.get<ById>("/v1/agent/checks"))["service:web"];
    expect(check).toMatchObject(stored);
    expect(json).toMatchObject({
      Output: output,
      Interval: "HTTP" in Check ? "1s" : "",
    });
  });

  it.each([
    ["session/create", { LockDelay: 15_000 }, "LockDelay is 15000 nanoseconds"],
    ["session/create", { LockDelay: 15 }, null],
    ["agent/service/register", { Name: "web", Check: { TTL: 30 } }, "TTL is 30 nanoseconds"],
    ["agent/service/register", { Name: "web", Check: { TTL: "1001ms" } }, null],
    [
      "catalog/register",
      { Node: "n", Address: "10.0.0.1", Check: { Name: "c", DeregisterCriticalServiceAfter: 9 } },
      "9 nanoseconds",
    ],
  ])("at %s with %j gets the warning %j", async (path, body, words) => {
    const { status, headers } = await new ConsulGateway().send("PUT", `/v1/${path}`, body);
    expect([status, headers.get("synod-warning")]).toEqual([200, words && expect.stringContaining(words)]);
  });

  it("as the TTL of a session is refused, as in Consul, with the right form", async () => {
    const refusal = await new ConsulGateway().refused("PUT", "/v1/session/create", { TTL: 30 });
    expect(refusal).toEqual([400, expect.stringContaining('write "30s"')]);
  });
});

describe("a critical check of the shared agent", () => {
  const passing = async (consul: ConsulGateway) =>
    (await consul.get<readonly { Service: Json }[]>("/v1/health/service/web?passing")).map(
      ({ Service }) => Service["ID"],
    );
  const restart = ({ store: { driver } }: ConsulGateway): void => void (driver.store = new Store(driver.sql));

  /** Writes an instance and the check in format 1. */
  async function stored(definition: CheckDefinition): Promise<ConsulGateway> {
    const consul = new ConsulGateway();
    await consul.put(register, { Name: "web", ID: "old" });
    consul.store.do(
      registerAll({ node: agentNode, checks: [{ definition, state: { status: "critical", output: "" } }] }),
    );
    consul.store.driver.sql.all("DELETE FROM store_meta WHERE name = 'semantics'");
    return consul;
  }

  it.each([
    [nodeMaintenance, "maintenance?enable=false"],
    [checks[4], "check/deregister/by-hand"],
  ])("[S12] of format 1 keeps all instances out, until it is released: %#", async (definition, release) => {
    const consul = await stored(definition);
    restart(consul);
    expect(await passing(consul)).toEqual([]);
    const { store } = consul.store.driver;
    const entry = store.get(nodeCheckKey(agentNode, definition.check));
    const mark = entry === null ? null : markOf(store, entry);
    if (mark !== null) consul.store.do(mark);
    await consul.put(register, { Name: "web", ID: "new", Check: { TTL: "1h", Status: "passing" } });
    restart(consul);
    expect([consul.store.driver.store.registryFormat.originalRevision, await passing(consul)]).toEqual([0, []]);
    await consul.put(`/v1/agent/${release}`);
    expect(await passing(consul)).toEqual(["new", "old"]);
  });

  it("[S12] that is registered after the upgrade gets no mark", async () => {
    const consul = await stored(nodeMaintenance);
    restart(consul);
    await consul.put("/v1/agent/check/register", { Name: checks[4].check, TTL: "1h" });
    const { store } = consul.store.driver;
    expect(markOf(store, store.get(nodeCheckKey(agentNode, checks[4].check)) ?? expect.unreachable())).toBeNull();
  });

  it.each([
    [nodeMaintenance, ["new"]],
    [checks[4], ["new", "old"]],
  ])(
    "[S12] of format 1 in a log of semantics 2 counts only if it is a maintenance, for older instances: %#",
    async (definition, ids) => {
      const consul = await stored(definition);
      restart(consul);
      await consul.put(register, { Name: "web", ID: "new", Check: { TTL: "1h", Status: "passing" } });
      restart(consul);
      expect(await passing(consul)).toEqual(ids);
    },
  );
});
