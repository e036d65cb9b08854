/** The lines of the audit log, and how many log events they take. */
import { beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import type { ClientReply } from "../../../../../src/replica/messages.ts";
import { SEMANTICS } from "../../../../../src/store/shared/semantics.ts";
import { requestId, revision } from "../../../../../src/support/brand.ts";
import { encodeClientReply } from "../../../../../src/wire/client-codec.ts";
import { holdClaim } from "../../../../../workers/replica-client/held-claim.ts";
import { writeAs } from "../../../../../workers/replica-client/writes.ts";
import { isSpent, type RequestContext } from "../../../../../workers/context.ts";
import { audit, auditRefusal, auditRoot } from "../../../../../workers/http/permissions/audit.ts";
import { unauthorized } from "../../../../../workers/http/permissions/auth.ts";
import * as changes from "../../../../../workers/features/tokens/changes.ts";
import { Gateway, rule } from "../../../../support/gateway/permissions.ts";
import { digestAtOnce } from "../../../../support/gateway/http.ts";
import { Deployment as Regions } from "../regions/deployment.ts";
import { always, codeFrom, Deployment, readsKeys, settingsWith, writesTokens } from "./deployment.ts";

beforeEach(digestAtOnce);

let events: string[] = [];
const lines = (): readonly Readonly<Record<string, unknown>>[] =>
  events.flatMap((event) => event.split("\n")).map((line) => JSON.parse(line) as Record<string, unknown>);

beforeEach(() => {
  events = [];
  const spy = vi.spyOn(console, "log").mockImplementation((text: string) => void events.push(text));
  onTestFinished(() => spy.mockRestore());
});

const clientAt = (path: string): RequestContext["client"] => ({
  request: { method: "PUT", url: `http://synod.test/ns/n${path}` },
  isAudited: true,
  address: () => "192.0.2.1",
});

function audited(): Gateway {
  const gateway = new Gateway();
  gateway.context = { ...gateway.context, client: clientAt("/kv/a/1?token=hidden") };
  return gateway;
}

const written = (name: string) => ({ ns: "n", on: "keys", may: "write", name });

describe("[Z19] the audit log", () => {
  it("has a line for a write and for a refusal, without the value or the query, and none for a read", async () => {
    const gateway = audited();
    const app = gateway.token(rule("keys", "read write", "a/"));
    await app.must("PUT /kv/a/1", "a value");
    await app.must("GET /kv/a/1");
    await app.send("PUT /kv/b", "a value");
    const request = {
      time: gateway.store.now,
      token: "t1",
      name: "t1",
      address: "192.0.2.1",
      namespace: "n",
      method: "PUT",
      path: "/kv/a/1",
    };
    expect(lines()).toEqual([
      { audit: "write", ...request, operation: "put", resources: [written("a/1")], outcome: "applied", revision: 2 },
      { audit: "refused", ...request, code: "forbidden", missing: written("b") },
    ]);
  });

  it("names the key of an add, and whether it was applied", async () => {
    const app = audited().token(rule("keys", "read write", "a/"));
    for (const _ of [1, 2]) await app.must("POST /batch", { operations: [{ add: { key: "a/1", by: 1, max: 1 } }] });
    const line = { audit: "write", operation: "txn", resources: [written("a/1")] };
    expect(lines()).toMatchObject([
      { ...line, outcome: "applied" },
      { ...line, outcome: "not-applied" },
    ]);
  });

  it.each(["alice", "bob"])(
    "has one winner of a decision, if the rival proposes %s at a new gateway",
    async (value) => {
      const regions = new Regions();
      for (const proposed of ["alice", value]) {
        const gateway = regions.gateway("wnam");
        Object.assign(gateway.context, { client: clientAt("/decisions/d") });
        await gateway.must("PUT /decisions/d", proposed);
      }
      const proposals = lines().filter(({ operation }) => operation === "propose");
      expect(proposals.map(({ outcome }) => outcome)).toEqual(["applied", "not-applied"]);
    },
  );

  it("has applied for no write that the store has refused with an ordinary result", async () => {
    const { root, store } = audited();
    store.driver.semantics = SEMANTICS;
    const check = async (outcome: string, line: string, body?: object) => {
      events = [];
      const { json, text } = await root.send(line, body);
      expect(lines().at(-1), `${line}: ${text}`).toMatchObject({ outcome });
      return json;
    };

    const { id } = await check("applied", "POST /queues/q/jobs", { key: "k", data: 1 });
    for (const data of [1, 2]) await check("not-applied", "POST /queues/q/jobs", { key: "k", data });
    await check("not-applied", "POST /attempts", { attempts: [{ id, token: 99, done: 1 }] });
    await check("applied", `DELETE /jobs/${String(id)}`);
    await check("not-applied", `POST /jobs/${String(id)}/promote`);
    await check("applied", `POST /jobs/${String(id)}/retry`);
    await check("not-applied", "DELETE /jobs/q:999-0");

    const [held] = (await check("applied", "POST /queues/q/claims", {}))["jobs"] as readonly { token: number }[];
    const attempts = [held?.token, 99].map((token, at) => ({ id: at === 0 ? id : "q:999-0", token, done: 1 }));
    await check("applied", "POST /attempts", { attempts });
    await check("not-applied", `DELETE /jobs/${String(id)}`);

    await check("applied", "PUT /workflows/w", { steps: { one: { queue: "q" } } });
    const run = await check("applied", "POST /workflows/w/runs", { key: "k", input: 1 });
    for (const input of [1, 2]) await check("not-applied", "POST /workflows/w/runs", { key: "k", input });
    await check("not-applied", `POST /runs/${String(run["id"])}/retry`);
    await check("applied", `DELETE /runs/${String(run["id"])}`);

    await check("not-applied", "POST /schedules/s/start");
    await check("applied", "PUT /schedules/s", { cron: "0 3 * * *", zone: "UTC", job: { queue: "q" } });
    await check("not-applied", "POST /restore/staged/never-begun/finish", { pages: 0 });
  });

  it("has a line for a held claim only if the replica has applied it", async () => {
    const claim = { type: "claim", queue: "q", max: 1, worker: null, leaseGroup: "g" } as const;
    const operation = { type: "jobs", command: { type: "exchange", report: null, claim } } as const;
    const { context } = audited();
    const identity = { id: requestId("claim") };
    const { outcome } = await writeAs(context, { identity, guard: null, operation }, "jobs");
    const holdAnswered = async (reply: ClientReply) => {
      const answering = { ...context, transport: { call: async () => encodeClientReply(reply) } };
      return holdClaim(answering, identity, operation, revision(1), 1000, new AbortController().signal);
    };
    events = [];
    const result = { type: "claimable", inMs: null, leaseMs: 1000 } as const;
    expect(await holdAnswered({ type: "result", result, revision: revision(1), ageMs: 0 })).toBe("no-job");
    expect(lines()).toEqual([]);
    await holdAnswered({ type: "outcome", outcome, revision: revision(1) });
    expect(lines()).toMatchObject([{ audit: "write", operation: "jobs:exchange", outcome: "applied" }]);
  });

  it("names the keys and the outcome of each write in a body, also for root and in other APIs", async () => {
    const { root, store } = audited();
    const put = (key: string, more = {}) => ({ put: { key, value: "1", ...more } });
    await root.must("POST /batch", { operations: [put("a"), { get: { key: "a" } }, put("a", { if: "absent" })] });
    await root.must("POST /v3/kv/txn", {
      compare: [{ key: btoa("a"), target: "VERSION", version: 7 }],
      success: [{ request_put: { key: btoa("b") } }],
      failure: [{ request_put: { key: btoa("c") } }],
    });
    await root.must("POST /v3/kv/range", { key: btoa("a") });
    await root.send("PUT /v1/kv/d", "1");
    store.before = () => "unreachable";
    await root.send("DELETE /kv/e");
    expect(lines()).toMatchObject([
      { token: "root", resources: [written("a")], outcome: "applied" },
      { resources: [written("a")], outcome: "not-applied" },
      { operation: "txn", resources: [written("b"), written("c")], outcome: "else-applied", revision: 3 },
      { resources: [written("d")], outcome: "applied" },
      { operation: "delete", resources: [written("e")], outcome: "unknown" },
    ]);
  });

  it("has one line for the writes of a batch with the same operation and outcome", async () => {
    const app = audited().token(rule("keys", "read write", "a/"));
    const put = (key: string, more = {}) => ({ put: { key, value: "1", ...more } });
    const absent = put("a/1", { if: "absent" });
    await app.must("POST /batch", { operations: [put("a/1"), absent, put("a/2"), absent, { delete: { key: "a/1" } }] });
    expect(lines()).toMatchObject([
      { operation: "put", writes: 2, keys: ["a/1", "a/2"], resources: [], outcome: "applied", revision: 3 },
      { operation: "put", writes: 2, keys: ["a/1", "a/1"], outcome: "not-applied" },
      { operation: "delete", resources: [written("a/1")], outcome: "applied", revision: 4 },
    ]);
  });

  it("names every key of the largest batch in less than the platform keeps of one request", async () => {
    const { root, store } = audited();
    const names = Array.from({ length: 1000 }, (_, n) => `${1000 + n}`.padEnd(500, "x"));
    const operations = names.map((key, n) => ({ put: { key, value: "", ...(n >= 750 && { if: "present" }) } }));
    await root.must("POST /batch", { operations });
    await store.quiet();
    expect(lines().flatMap((line) => line["keys"])).toEqual(names.map((name) => `${name.slice(0, 98)}…`));
    expect(events.join("").length).toBeLessThan(110_000);
  });

  it("hides a secret that is sent as a key or as a namespace", async () => {
    const secret = "synod_7kf2m9qd4xw1_abc";
    const gateway = audited();
    await gateway.root.must(`PUT /kv/${secret}`, "1");
    auditRefusal({ ...gateway.context, namespace: secret }, unauthorized("wrong"));
    expect(lines()).toMatchObject([{ resources: [written("[secret]")] }, { namespace: "[secret]" }]);
  });

  it("shows a secret of another system that is used as a key's name", async () => {
    await audited().root.must("PUT /kv/sessions/a-visitors-cookie", "1");
    expect(lines()).toMatchObject([{ resources: [written("sessions/a-visitors-cookie")] }]);
  });

  it("hides the root token, a known UUID and an escaped secret in a path, but no other UUID", async () => {
    const synod = new Deployment();
    const gateway = synod.gateway();
    const { secret: uuid } = await changes.createToken(synod.root, settingsWith({}), "uuid");
    await synod.as(uuid ?? "", gateway);
    const [root, session] = ["0123456789abcdef/0123456789abcdef", "0b5e2c1a-0000-4000-8000-000000000000"];
    const long = "x".repeat(240);
    for (const key of [
      "short",
      root,
      encodeURIComponent(root),
      uuid,
      "synod%5F7kf2m9qd4xw1%5Fabc",
      session,
      `${long}${root}${long}`,
    ]) {
      const client = { ...(clientAt(`/kv/${key}`) ?? expect.fail()), rootSecrets: ["short", root] };
      audit({ ...gateway, client }, { audit: "operator" });
    }
    const hidden = "/kv/[secret]";
    expect(lines().map((line) => line["path"])).toEqual([
      "/kv/short",
      hidden,
      hidden,
      hidden,
      hidden,
      `/kv/${session}`,
      expect.stringContaining("x[secret]x"),
    ]);
  });

  it("has the rules of a token before and after a change", async () => {
    const synod = new Deployment();
    const root = synod.gateway("192.0.2.1", true);
    const { id } = await synod.create({}, root);
    const wider = [{ ...readsKeys, ns: "*" }];
    await changes.changeToken(root, id, settingsWith({ name: "t1", rules: wider }), always);
    await changes.revokeToken(root, id, always);
    expect(lines().map(({ rulesBefore, rules }) => [rulesBefore, rules])).toEqual([
      [undefined, [readsKeys]],
      [[readsKeys], wider],
      [wider, undefined],
    ]);
  });

  it("names the lock that a limited token takes", async () => {
    await audited()
      .token(rule("locks", "write", "deploy"))
      .must("POST /locks/deploy", { ttl: 10 });
    expect(lines()[0]).toMatchObject({ operation: "join", resources: [{ on: "locks", name: "deploy" }] });
  });

  it.each<[string, object]>([
    ["PUT /workflows/video", { steps: { encode: { queue: "gpu" } } }],
    ["PUT /schedules/nightly", { cron: "0 3 * * *", zone: "UTC", job: { queue: "reports" } }],
    ["PUT /v1/event/fire/deploy", {}],
  ])("names the same declared resources of %s for root and for a limited token", async (line, body) => {
    const gateway = audited();
    await gateway.token(rule("jobs", "add manage read"), rule("events", "write")).must(line, body);
    const limited = lines().map(({ resources }) => resources);
    events = [];
    await audited().root.must(line, body);
    expect(lines().map(({ resources }) => resources)).toEqual(limited);
    expect(JSON.stringify(limited)).toMatch(/"name":"(gpu|reports|deploy)"/);
  });

  it.each(["root", "a limited token"])("names the services, nodes and queues that %s changes", async (who) => {
    const gateway = audited();
    const all = [rule("services", "write"), rule("jobs", "add work")];
    const client = who === "root" ? gateway.root : gateway.token(...all);
    const named = async (line: string, body: object): Promise<unknown> => {
      await gateway.store.quiet();
      events = [];
      await client.must(line, body);
      await gateway.store.quiet();
      return lines().flatMap(({ resources, nodes = [] }) => [
        ...(resources as { name?: string }[]).flatMap(({ name }) => name ?? []),
        ...(nodes as string[]),
      ]);
    };
    const instances = ["web", "db"].map((service) => ({ service, instance: `${service}-1` }));
    const register = instances.map((one) => ({ ...one, address: "10.0.0.9", port: 80, ttl: 600 }));
    expect(await named("POST /services", { register })).toEqual(["web", "db"]);
    expect(await named("POST /services", { renew: instances })).toEqual(["web", "db"]);
    expect(await named("PUT /v1/catalog/deregister", { Node: "synod", ServiceID: "db-1" })).toEqual(["db"]);
    expect(await named("PUT /v1/catalog/register", { Node: "host", Address: "10.0.0.1" })).toEqual(["host"]);
    expect(await named("PUT /v1/catalog/deregister", { Node: "host" })).toContain("host");
    expect(await named("POST /attempts", { attempts: [{ id: "q:2-0", token: 3, done: 1 }] })).toEqual(["q"]);
  });

  it("has each change of a token, without its secret or digest", async () => {
    const synod = new Deployment();
    const root = synod.gateway("192.0.2.1", true);
    const { id, name, secret } = await synod.create({ rules: [writesTokens] }, root);
    await changes.rotateToken(root, id, { overlap: 60, replace: false, format: "synod" }, always);
    await changes.revokeSelf(await synod.as(secret, root));
    synod.store.before = ({ type }) => (type === "write" ? "unreachable" : "answered");
    await codeFrom(() => synod.create({}, root));
    const line = { audit: "token", target: id, targetName: name, outcome: "applied" };
    expect(lines()).toMatchObject([
      { ...line, token: "root", operation: "create" },
      { ...line, token: "root", operation: "rotate" },
      { ...line, token: id, operation: "revoke" },
      { operation: "create", outcome: "unknown" },
    ]);
    expect(events.join("")).not.toMatch(/synod_|[0-9a-f]{64}/);
  });

  it.each([
    ["/tokens/synod_7kf2m9qd4xw1_abc/rotate", "/tokens/[name]"],
    ["/tokens/my-root-token", "/tokens/[name]"],
    ["/v1/acl/info/0b5e2c1a-0000-4000-8000-000000000000", "/v1/acl/[name]"],
    ["/kv/synod_7kf2m9qd4xw1_abc", "/kv/[secret]"],
    ["/tokens/7kf2m9qd4xw1/rotate", "/tokens/7kf2m9qd4xw1/rotate"],
    ["/v1/acl/token/self", "/v1/acl/token/self"],
    ["/kv/tokens/a", "/kv/tokens/a"],
    [`/kv/${"a".repeat(600)}`, `/kv/${"a".repeat(252)}…`],
  ])("shows the path %s as %s", (path, shown) => {
    audit({ ...new Deployment().root, client: clientAt(path) }, { audit: "operator" });
    expect(lines()).toMatchObject([{ path: shown }]);
  });

  it("is empty if it is turned off", async () => {
    const synod = new Deployment();
    await synod.create();
    auditRoot(synod.root);
    auditRefusal(synod.root, unauthorized("wrong"));
    expect(events).toEqual([]);
  });
});

it("root's requests take one line a minute, with their number", () => {
  const synod = new Deployment();
  const root = synod.gateway("192.0.2.1", true);
  for (const ms of [0, 1, 59_998, 1, 1]) {
    synod.store.skip(ms);
    auditRoot(root);
  }
  expect(lines()).toMatchObject([{ audit: "root", requests: 1 }, { requests: 3 }]);
});

it("beyond 20 lines a second, lines are joined to events of bounded size, and none is lost", async () => {
  const synod = new Deployment();
  const context = synod.gateway("192.0.2.1", true);
  for (let requests = 0; requests < 1000; requests += 1) audit(context, { audit: "root", requests });
  await synod.store.quiet();
  expect(lines().map((line) => line["requests"])).toEqual(Array.from({ length: 1000 }, (_, n) => n));
  expect(events.map((event) => event.includes("\n"))).toEqual([...Array<boolean>(20).fill(false), true, true, true]);
  expect(Math.max(...events.map(({ length }) => length))).toBeLessThan(49 * 1024);
  synod.store.skip(1000);
  audit(context, { audit: "operator" });
  expect(lines()).toHaveLength(1001);
});

it("a request is spent after 128 KiB of lines, and one line tells when the platform begins to drop them", () => {
  const synod = new Deployment();
  const context = synod.gateway("192.0.2.1", true);
  const printUpTo = (kib: number): void => {
    while (Buffer.byteLength(events.join("")) < kib * 1024) {
      synod.store.skip(1000);
      audit(context, { audit: "refused", code: "ä".repeat(200) });
    }
  };
  const state = () => [isSpent(context), lines().filter((line) => line["audit"] === "overflow").length];
  const states = [127, 129, 231, 233, 300].map((kib) => {
    printUpTo(kib);
    return state();
  });
  expect(states).toEqual([
    [false, 0],
    [true, 0],
    [true, 0],
    [true, 1],
    [true, 1],
  ]);
  expect(isSpent({ ...context, client: clientAt("/") })).toBe(false);
});

it("lines whose timer was cancelled with its request are printed with a later one", () => {
  const synod = new Deployment();
  const context = { ...synod.gateway("192.0.2.1", true), after: () => () => undefined, afterwards: () => undefined };
  for (let n = 0; n < 21; n += 1) audit(context, { audit: "operator" });
  synod.store.skip(501);
  audit(context, { audit: "operator" });
  expect(lines()).toHaveLength(22);
});

it("beyond 20 refusals a second, the next line counts those that were left out", () => {
  const synod = new Deployment();
  const context = synod.gateway("192.0.2.1", true);
  for (let n = 0; n < 25; n += 1) auditRefusal(context, unauthorized("wrong"));
  synod.store.skip(1000);
  for (let n = 0; n < 2; n += 1) auditRefusal(context, unauthorized("wrong"));
  expect(lines().map((line) => line["skipped"])).toEqual([...Array<undefined>(20).fill(undefined), 5, undefined]);
});
