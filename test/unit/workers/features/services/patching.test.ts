/** `PATCH /services/{service}/{instance}`, and the output of a check without a result. */
import { describe, expect, it } from "vitest";
import type { InstanceJson } from "../../../../../src/client/json-types.ts";
import type { ClientRequest } from "../../../../../src/replica/messages.ts";
import { instanceKey } from "../../../../../src/services/keys.ts";
import { storedRecord } from "../../../../../src/services/instance-parts.ts";
import { encodeInstance } from "../../../../../src/services/records.ts";
import { decodeClientRequest } from "../../../../../src/wire/client-codec.ts";
import { refOf } from "../../../../../workers/features/services/routes/service-bodies.ts";
import { instanceIn, serviceIn } from "../../../../../workers/http/routing/names.ts";
import { ConsulGateway } from "../../../../support/gateway/consul.ts";
import { Gateway, rule } from "../../../../support/gateway/permissions.ts";

const json = { "content-type": "application/json" };
const as = (owner: string) => ({ ...json, "synod-registration": owner });
const path = "/services/web/w";
const ref = refOf(serviceIn("web"), instanceIn("w"));
const whole = {
  address: "127.0.0.1",
  port: 1,
  ttl: 60,
  region: "weur",
  tags: ["a"],
  meta: { scheme: "https", zone: "a" },
  weights: { passing: 3, warning: 2 },
  checks: [
    { kind: "plain", id: "ready", status: "passing" },
    { kind: "ttl", id: "beat", ttl: 600, status: "passing" },
  ],
};

const firstOf = (request: ClientRequest): ClientRequest =>
  request.type === "batch" ? (request.requests[0] ?? request) : request;

async function registered(fields: object = whole) {
  const gateway = new ConsulGateway();
  gateway.store.endsLeases = true;
  expect((await gateway.send("PUT", path, fields, as("a"))).status).toBe(201);
  const patch = async (body: unknown, headers: Record<string, string> = json) =>
    gateway.send("PATCH", path, body, headers);
  const stored = async () => ({ ...(await gateway.get<InstanceJson>(path)), modRevision: 0, index: 0, revision: 0 });
  const exists = async (): Promise<boolean> => (await gateway.send("GET", path)).status === 200;
  return { gateway, patch, stored, exists };
}

describe("[S36] a patch", () => {
  it.each([
    [{}, {}],
    [{ weights: { passing: 0 } }, { weights: { passing: 0, warning: 2 } }],
    [{ meta: { load: "7", zone: null, absent: null } }, { meta: { scheme: "https", load: "7" } }],
    [{ meta: { scheme: null } }, { meta: { zone: "a" } }],
    [{ tags: ["b"] }, { tags: ["b"] }],
    [{ tags: null }, { tags: [] }],
    [{ port: 2 }, { port: 2 }],
    [{ protocol: "udp" }, { protocol: "udp" }],
    [{ region: "APAC" }, { region: "apac" }],
    [{ ttl: 90.5 }, { ttl: 90.5 }],
    [{ address: "127.0.0.2" }, { address: "127.0.0.2" }],
    [{ weights: null, protocol: null }, { weights: { passing: 1, warning: 1 } }],
    [{ weights: { passing: null } }, { weights: { passing: 1, warning: 2 } }],
    [{ ttl: null }, { ttl: undefined }],
    [{ checks: null }, { checks: [] }],
    [
      { checks: [{ kind: "plain", id: "new", status: "passing" }] },
      { checks: [{ kind: "plain", id: "new", status: "passing", output: "" }] },
    ],
  ])("%j changes nothing else, and keeps the owner", async (body, changed) => {
    const { gateway, patch, stored } = await registered();
    const before = await stored();
    expect((await patch(body, { "content-type": "application/merge-patch+json" })).status).toBe(200);
    expect(await stored()).toEqual({ ...before, ...changed });
    expect((await gateway.send("DELETE", path, undefined, as("a"))).text).toContain('"deleted":true');
  });

  it.each([
    [{ meta: null }, "stop using TLS"],
    [{ meta: [] }, "to null to remove a name"],
    [{ ttl: 5 }, "between the renewals"],
    [{ meta: { load: 7 } }, "must map names to texts"],
    [{ meta: { load: "x".repeat(513) } }, "at most 512"],
    [{ weight: 5 }, "weight"],
    [{ weights: { passing: -1 } }, "whole numbers"],
    [{ address: null }, "address"],
    [{ address: "a b" }, "address"],
    [{ tags: ["a", "a"] }, "twice"],
    [{ ttl: null, checks: [] }, "needs a ttl or a check"],
    [{ checks: [{ kind: "plain", id: "a b" }] }, "a check's id"],
  ])("%j is refused", async (body, reason) => {
    const { patch, stored } = await registered();
    const before = await stored();
    expect(await patch(body)).toMatchObject({ status: 400, text: expect.stringContaining(reason) as string });
    expect(await stored()).toEqual(before);
  });

  it("ends TLS only if it names the scheme", async () => {
    const { patch } = await registered({ address: "127.0.0.1", port: 443, ttl: 60 });
    expect((await patch({ port: 8443 })).text).toContain("stop using TLS");
    expect((await patch({ port: 80, meta: { scheme: "http" } })).status).toBe(200);
  });

  it.each(["https:", "HTTPS://"])("takes the scheme %s for TLS", async (scheme) => {
    const { patch } = await registered({ address: "127.0.0.1", port: 1, ttl: 60, meta: { scheme } });
    expect((await patch({ meta: null })).text).toContain("stop using TLS");
  });

  it("[S38] of one weight makes a standby for Consul's clients too, and can be undone", async () => {
    const { gateway, patch } = await registered();
    const weights = async (): Promise<unknown> =>
      (await gateway.get<{ Service: { Weights: unknown } }[]>("/v1/health/service/web"))[0]?.Service.Weights;
    await patch({ weights: { passing: 0 } });
    expect(await weights()).toEqual({ Passing: 0, Warning: 0 });
    await patch({ weights: { passing: 3 } });
    expect(await weights()).toEqual({ Passing: 3, Warning: 2 });
  });

  it("can remove all of meta, and shorten the ttl of an instance without an owner", async () => {
    const { gateway, patch, stored } = await registered();
    await gateway.send("PUT", path, { ...whole, port: 2, meta: { zone: "a" } }, json);
    await patch({ meta: null, ttl: 5 });
    expect([(await stored()).meta, (await stored()).ttl]).toEqual([{}, 5]);
  });

  it("of the region moves the instance's lease to that region's group", async () => {
    const { gateway, patch } = await registered({ ...whole, checks: [] });
    await patch({ region: "apac" });
    expect(JSON.stringify(gateway.store.asked.at(-1))).toContain('"group":"apac"');
  });

  it("creates no instance, and changes none of another service", async () => {
    const { gateway } = await registered();
    for (const other of ["/services/web/absent", "/services/db/w"])
      expect((await gateway.send("PATCH", other, whole, json)).status).toBe(404);
  });

  it.each([
    ["a", 200],
    ["b", 409],
    ["b@127.0.0.1:1", 200],
    ["b@127.0.0.1:2", 409],
  ])("with Synod-Registration %s gets %d, and leaves the owner", async (owner, status) => {
    const { gateway, patch } = await registered();
    expect((await patch({ tags: ["b"] }, as(owner))).status).toBe(status);
    expect((await gateway.send("DELETE", path, undefined, as("a"))).status).toBe(200);
  });

  it.each([
    ["an operator", json, { tags: ["b"] }, false],
    ["an operator, with a longer ttl,", json, { ttl: 90 }, true],
    ["the owner", as("a"), { tags: ["b"] }, true],
  ])("of %s renews the instance or not", async (_, headers, body, isRenewed) => {
    const { gateway, patch, exists } = await registered();
    gateway.store.skip(50_000);
    expect((await patch(body, headers)).status).toBe(200);
    gateway.store.skip(20_000);
    expect(await exists()).toBe(isRenewed);
    gateway.store.skip(80_000);
    expect(await exists()).toBe(false);
  });

  it.each([1, 5, Infinity])("loses no change that overtakes %d of its attempts", async (overtaken) => {
    const { gateway, patch, stored } = await registered();
    const { store } = gateway;
    let writes = 0;
    store.before = (request) => {
      const { type } = firstOf(request);
      const record = storedRecord((key) => store.driver.store.get(key), ref);
      if (type !== "write" || record === null || (writes += 1) > overtaken) return "answered";
      const value = encodeInstance({ ...record, tags: [...record.tags, `${writes}`] }, true);
      store.do({ type: "put", key: instanceKey(ref), value, condition: { type: "always" }, keepsLease: true });
      return "answered";
    };
    const { text } = await patch({ meta: { load: "7" } });
    const { tags, meta } = await stored();
    const hasFailed = overtaken === Infinity;
    expect([tags.length, meta["load"]]).toEqual([1 + Math.min(writes, overtaken), hasFailed ? undefined : "7"]);
    expect(text.includes("other writes keep changing")).toBe(hasFailed);
  });

  it("loses nothing among ten concurrent writers", async () => {
    const { patch, stored } = await registered();
    const names = Array.from({ length: 10 }, (_, at) => `name${at}`);
    await Promise.all(names.map(async (name) => patch({ meta: { [name]: "1" } })));
    expect(Object.keys((await stored()).meta)).toEqual([...names, "scheme", "zone"]);
  });

  it("among 60 concurrent writers takes effect, or else fails with 412 and changes nothing", async () => {
    const { patch, stored } = await registered();
    const names = Array.from({ length: 60 }, (_, at) => `name${at}`);
    const responses = await Promise.all(names.map(async (name) => patch({ meta: { [name]: "1" } })));
    const { meta } = await stored();
    expect(responses.map(({ status }) => status)).toEqual(names.map((name) => (name in meta ? 200 : 412)));
    expect(new Set(responses.map(({ status }) => status))).toEqual(new Set([200, 412]));
  });

  it("that is repeated with its key does not undo a later one", async () => {
    const { patch, stored } = await registered();
    const keyed = { ...json, "idempotency-key": "first" };
    for (const [tag, headers] of [["1", keyed] as const, ["2", json] as const, ["1", keyed] as const])
      expect((await patch({ tags: [tag] }, headers)).status).toBe(200);
    expect((await stored()).tags).toEqual(["2"]);
  });

  it.each([
    ["lacks the instance", undefined, 0],
    ["has an earlier record", { ...whole, tags: ["old"] }, 1],
  ])("is right if the nearest replica %s", async (_, old, puts) => {
    const [{ gateway, patch, stored }, behind] = [await registered({ ...whole, port: 9 }), new ConsulGateway()];
    await gateway.send("PUT", path, whole, as("a"));
    for (let at = 0; at < puts; at += 1) await behind.send("PUT", path, old, as("b"));
    const { context } = gateway;
    const call: typeof context.transport.call = async (...args) => {
      const decoded = decodeClientRequest(args[2]);
      const first = decoded.ok ? firstOf(decoded.body) : null;
      const isLocal = first?.type === "read" && first.consistency.type === "local";
      return (isLocal ? behind.context : context).transport.call(...args);
    };
    gateway.context = { ...context, transport: { ...context.transport, call } };
    for (const headers of [json, as("a")]) expect((await patch({ meta: { load: "7" } }, headers)).status).toBe(200);
    expect(await stored()).toMatchObject({ tags: ["a"], meta: { load: "7" } });
  });

  it("needs one read and one write", async () => {
    const { gateway, patch } = await registered();
    gateway.store.asked.length = 0;
    await patch({ meta: { load: "7" } }, as("a"));
    const requests = [{ consistency: { type: "local" } }, { type: "write" }];
    expect(gateway.store.asked).toMatchObject(requests.map((request) => ({ requests: [request] })));
  });

  it("of the owner is the command of a whole registration, so it writes no more rows", async () => {
    const meta = { ...whole.meta, load: "7" };
    const checks = whole.checks.map((check) => ({ ...check, status: undefined }));
    const commandOf = async (method: string, query: string, body: object): Promise<unknown> => {
      const { gateway } = await registered({ ...whole, checks });
      await gateway.send(method, path + query, body, as("a"));
      return gateway.store.asked.map(firstOf).findLast((request) => request.type === "write")?.operation;
    };
    const expected = await commandOf("PUT", "?ifOwn=true", { ...whole, checks, meta });
    expect([await commandOf("PATCH", "", { meta, ttl: 60 })]).toEqual([expected ?? "a command"]);
  });

  it("keeps all that Consul's API shows of its instance, also an expired check", async () => {
    const gateway = new ConsulGateway();
    gateway.store.endsLeases = true;
    const Checks = ["short", "long"].map((CheckID, at) => ({ CheckID, TTL: `${1 + at * 99}s`, Status: "passing" }));
    const TaggedAddresses = { wan: { Address: "192.0.2.1", Port: 2 } };
    const service = { Name: "Web", ID: "w", Address: "http://web", EnableTagOverride: true, TaggedAddresses, Checks };
    await gateway.put("/v1/agent/service/register", service);
    gateway.store.skip(5_000);
    const shown = async (): Promise<string> =>
      JSON.stringify(
        [await gateway.get("/v1/agent/services"), await gateway.get("/v1/agent/checks")],
        (name, value: unknown) => (name === "ModifyIndex" ? 0 : value),
      );
    const before = await shown();
    expect((await gateway.send("PATCH", path, { weights: { passing: 7 } }, json)).status).toBe(200);
    expect(await shown()).toBe(before.replace('"Passing":1', '"Passing":7'));
    expect(before).toContain("TTL expired");
    await gateway.put("/v1/agent/check/fail/long");
  });

  it("needs services:check only to add a check with a target, or to move one to another host", async () => {
    const gateway = new Gateway();
    const checks = [{ kind: "command", args: ["secret"], interval: 10 }];
    await gateway.root.must(`PUT ${path}`, { ...whole, checks });
    const writer = gateway.token(rule("services", "write", "web"));
    const bodies = [{ weights: { passing: 0 } }, { address: "127.0.0.2" }, { checks }];
    const answers = await Promise.all(bodies.map(async (body) => writer.send(`PATCH ${path}`, body)));
    expect(answers.map(({ status }) => status)).toEqual([200, 403, 403]);
    expect(answers[0]?.text).not.toMatch(/secret|zone/);

    await gateway.root.must(`PATCH ${path}`, { address: "127.0.0.2" });
    expect((await gateway.root.send(`GET ${path}`)).text).toContain("--address 127.0.0.2");
  });

  it.each([
    ["write", {}, false],
    ["write", { "synod-registration": "b@127.0.0.1:1" }, false],
    ["write", { "synod-registration": "a" }, true],
    ["read write", {}, true],
  ])("that changes nothing, with the rights %s and %j, keeps the revision: %s", async (may, headers, isKept) => {
    const gateway = new Gateway();
    await gateway.root.send(`PUT ${path}`, whole, as("a"));
    const writer = gateway.token(rule("services", may, "web"));
    const send = async () => writer.send(`PATCH ${path}`, { meta: { zone: "a" } }, headers);
    const [first, second] = [await send(), await send()];
    expect([second.status, second.text === first.text]).toEqual([200, isKept]);
  });

  it("keeps an alias check on a service that the writer may not read, but adds none", async () => {
    const gateway = new Gateway();
    await gateway.root.must("PUT /services/db/d", { address: "127.0.0.1", port: 2, ttl: 60 });
    await gateway.root.must(`PUT ${path}`, { ...whole, checks: [{ kind: "alias", instance: "d" }] });
    const writer = gateway.token(rule("services", "read write", "web"));
    expect((await writer.send(`PATCH ${path}`, { checks: [{ kind: "alias", instance: "d" }] })).status).toBe(403);
    await writer.must(`PATCH ${path}`, { tags: ["b"] });
    expect((await gateway.root.send(`GET ${path}`)).text).toContain("its target is passing");
  });
});

it("a check without a result says what it waits for, but not in Consul's API, and not after a report", async () => {
  const checks = [
    { kind: "http", id: "page", url: "https://web.example.com/", interval: 10 },
    { kind: "ttl", id: "beat", ttl: 600 },
    { kind: "plain", id: "ready" },
  ];
  const { gateway, patch, stored } = await registered({ ...whole, checks });
  const outputs = async () => (await stored()).checks.map(({ output }) => output.split(".", 1)[0]);
  expect(await outputs()).toEqual(["no result yet", "no report yet", "no report yet"]);
  expect((await gateway.get("/v1/health/checks/web")).map(({ Output }) => Output)).toEqual(["", "", ""]);

  await gateway.send("PUT", `${path}/checks/ready`, { status: "critical" }, json);
  await gateway.send("PUT", `${path}/maintenance`, { reason: "" }, json);
  await patch({ tags: ["b"] });
  expect(await outputs()).toEqual(["no result yet", "no report yet", "", ""]);
});
