/** API tokens over HTTP, in a deployment that asks for a token. */
import { createExecutionContext, waitOnExecutionContext } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { Buckets } from "../../../../workers/http/permissions/rates.ts";
import type { Rule } from "../../../../src/tokens/rules.ts";
import { drawSecret } from "../../../../src/tokens/secrets.ts";
import { systemKey } from "../../../../src/store/shared/key-space.ts";
import { platformRandom } from "../../../../workers/adapters/random.ts";
import { scheduledNamespaces } from "../../../../workers/features/backup/schedule.ts";
import { namespaceRecords } from "../../../../workers/features/tokens/namespaces.ts";
import { isolateMemory } from "../../../../workers/isolate/memory.ts";
import { changeRecords, deleteRecord } from "../../../../workers/replica-client/system.ts";
import { contextWith } from "../../contexts.ts";
import gateway from "../../../../workers/gateway.ts";
import {
  expectProblem,
  freshNamespace,
  get,
  jsonIn,
  postJson,
  problemIn,
  put,
  putJson,
  send,
  until,
} from "../../api.ts";
import { expectDeclared } from "../../declared.ts";
import { bearer, createToken, freshTokenName } from "../../tokens.ts";
import { routes } from "../../../../workers/gateway/routes.ts";
import { onlyReads } from "../../../../workers/gateway/only-reads.ts";

const [firstRoot, secondRoot] = ["the-first-root-token", "the-second-root-token"];
const closed = { ...env, SYNOD_OPEN: "", SYNOD_TOKEN: firstRoot, SYNOD_TOKEN_NEXT: secondRoot, SYNOD_AUDIT: "false" };

async function at(line: string, secret: string | null, init: RequestInit = {}, bindings = {}): Promise<Response> {
  const [method = "", path = ""] = line.split(" ");
  const [url, execution] = [`http://synod.test${path}`, createExecutionContext()];
  const headers = { ...(secret !== null && bearer(secret)), ...(init.headers as Record<string, string>) };
  const response = await gateway.fetch(
    new Request(url, { ...init, method, headers }),
    { ...closed, ...bindings },
    execution,
  );
  await waitOnExecutionContext(execution);
  await expectDeclared(method, url, response);
  return response;
}

const json = (body: object): RequestInit => ({
  body: JSON.stringify(body),
  headers: { "content-type": "application/json" },
});
const statusAt = async (...sent: Parameters<typeof at>): Promise<number> => (await at(...sent)).status;
const keysIn = (path: string): Rule => ({ ns: path.slice(4), on: "keys", may: ["read", "write"] });
const unknownUuid = (): string => crypto.randomUUID();

it("[Z12] both root tokens work without a lookup, and an unset second one matches nothing", async () => {
  const withoutObjects = { REPLICA: undefined, ACCEPTOR: undefined };
  for (const secret of [firstRoot, secondRoot]) {
    const self = await jsonIn(await at("GET /tokens/self", secret, {}, withoutObjects));
    expect(self).toMatchObject({ id: "root", root: true, open: false });
  }
  expect(await statusAt("GET /v1/status/peers?token=", null, {}, { SYNOD_TOKEN_NEXT: "" })).toBe(403);
});

it("[Z34] a token that only reads cannot revoke itself, and its explanation says so", async () => {
  const ns = freshNamespace().slice(4);
  const page = await createToken([{ ns, on: "keys", may: ["read"] }]);
  await expectProblem(await at("DELETE /tokens/self", page.secret), 403, "forbidden", "not-applied");
  const explained = async (secret: string) =>
    jsonIn(await at("POST /tokens/self/explain", secret, json({ method: "DELETE", path: `/ns/${ns}/tokens/self` })));
  expect(await explained(page.secret)).toMatchObject({ allowed: false, invalid: null });
  expect(await statusAt(`GET /tokens/${page.id}`, firstRoot)).toBe(200);

  const team = await createToken([{ ns, on: "tokens", may: ["write"] }]);
  expect(await explained(team.secret)).toMatchObject({ allowed: true });
  expect(await statusAt("DELETE /tokens/self", team.secret)).toBe(200);
  expect(await statusAt(`GET /tokens/${team.id}`, firstRoot)).toBe(404);
});

it("refuses a claim that would be dropped from a trust", async () => {
  const trust = { issuer: "https://issuer.example", audience: "a", claims: { sub: "a", constructor: "b" } };
  const response = await at("POST /tokens", firstRoot, json({ name: "reserved", rules: [keysIn("/ns/a")], trust }));
  expect([response.status, await response.text()]).toEqual([400, expect.stringContaining("constructor")]);
});

it("turns go by the token, whatever the client calls itself, and a guessed secret does not take them", async () => {
  const { id, secret } = await createToken([keysIn(freshNamespace())]);
  await at("GET /tokens/self", secret);
  const arrived = vi.spyOn(isolateMemory.clients.activity, "arrived");
  onTestFinished(() => arrived.mockRestore());
  const sent = { a: secret, b: secret, c: drawSecret(platformRandom, id, "synod"), d: firstRoot };
  for (const [agent, one] of Object.entries(sent))
    await at("GET /version", one, { headers: { "user-agent": agent } }, { SYNOD_GATHER: "true" });
  expect(arrived.mock.calls.map(([name]) => name.trim())).toEqual([id, id, "c", "d"]);
});

it("[Z18] default is listed and backed up even if no request has used it since an upgrade", async () => {
  const context = contextWith((real) => real);
  const unlist = async () => changeRecords(context, [], [deleteRecord(systemKey("namespace", "default"))]);
  // An earlier file may have used `default`. Its objects are gone, but the gateway still remembers that it was listed.
  isolateMemory.namespaces.listed.delete("default");
  isolateMemory.namespaces.unlisted.delete("default");
  await put("/kv/of-an-earlier-version", "1");
  await expect.poll(async () => [...(await namespaceRecords(context)).keys()]).toContain("default");
  await unlist();
  expect(await scheduledNamespaces(context)).toContain("default");
  await unlist();
  const { secret } = await createToken([keysIn("/ns/default")]);
  expect(await jsonIn(await at("GET /namespaces", secret))).toMatchObject({ namespaces: [{ name: "default" }] });
});

it("a token is created with its limits, shows itself, and is never shown with its secret again", async () => {
  const rules = [keysIn(freshNamespace())];
  const limits = { rules, addresses: ["192.0.2.7/32"], rate: 1000, maxBytes: 10 };
  const name = freshTokenName();
  const created = await postJson("/tokens", {
    name,
    ...limits,
    addresses: ["192.0.2.7"],
    expires: "2999-01-01T01:00:00+01:00",
  });
  const { id, secret } = await created.json<{ id: string; secret: string }>();
  expect(created.headers.get("cache-control")).toBe("no-store, no-transform");
  const shown = { id, name, ...limits, expires: Date.UTC(2999, 0) };
  const from = (address: string) => ({ headers: { "cf-connecting-ip": address } });
  expect(await jsonIn(await at("GET /tokens/self", secret, from("192.0.2.7")))).toMatchObject({
    ...shown,
    root: false,
  });
  await expectProblem(await at("GET /tokens/self", secret, from("192.0.2.8")), 403, "forbidden");
  const used = { ...shown, createdBy: "root", secrets: [{ ends: null, lastUsed: expect.any(Number) as number }] };
  await expect.poll(async () => jsonIn(await get(`/tokens/${id}`))).toMatchObject(used);
  const text = await (await get(`/tokens/${name}`)).text();
  expect(text).not.toMatch(/synod_|[0-9a-f]{64}/);
});

it.each([
  [{ name: "Orders" }, "name: must be a lower-case letter"],
  [{ rules: [] }, "rules"],
  [{ rules: [{ ns: "_system", on: "keys", may: ["read"] }] }, "rules[0]: ns must be"],
  [{ rules: [{ ns: "a", on: "keys", may: ["work"] }] }, "rules[0]: keys has the verbs read, write"],
  [{ expires: 1_900_000_000 }, "expires: 1970-01-22T23:46:40.000Z is in the past"],
  [{ expires: "2999-01-01T00:00:00" }, "expires: must be"],
  [{ addresses: ["10.0.0.1", "here"] }, "addresses[1]"],
  [{ rate: 0 }, "rate"],
  [{ trust: { issuer: "http://issuer.example", audience: "a", claims: { sub: "a" } } }, "trust.issuer"],
  [
    { trust: { issuer: "https://a.example", jwksUrl: "http://a.example", audience: "a", claims: { sub: "a" } } },
    "trust.jwksUrl",
  ],
  [{ trust: { issuer: "https://issuer.example", audience: "", claims: { sub: "a" } } }, "trust.audience"],
  [{ trust: { issuer: "https://issuer.example", audience: "a" } }, "trust.claims: must restrict"],
  [
    { trust: { issuer: "https://issuer.example", audience: "a", claims: { sub: ["a", "*"] } } },
    "trust.claims: must restrict",
  ],
  [{ trust: { issuer: "https://issuer.example", audience: "a", claims: { sub: "" } } }, "trust.claims.sub"],
])("a token with %j is refused", async (given, detail) => {
  const problem = await problemIn(
    await postJson("/tokens", { name: freshTokenName(), rules: [keysIn("/ns/a")], ...given }),
  );
  expect(problem).toMatchObject({ code: "invalid-body", detail: expect.stringContaining(detail) as string });
});

it("a change takes If-Match, and tells when all gateways know it", async () => {
  const rules = [keysIn("/ns/a")];
  const { id } = await createToken(rules, { rate: 5 });
  const condition = { "if-match": (await get(`/tokens/${id}`)).headers.get("etag") ?? "" };
  const before = Date.now();
  const changed = await jsonIn(await putJson(`/tokens/${id}`, { rules }, condition));
  expect([changed["rate"], Number(changed["goneBy"]) >= before + 10_000]).toEqual([null, true]);
  for (const line of [`PUT /tokens/${id}`, `POST /tokens/${id}/rotate`, `DELETE /tokens/${id}`]) {
    const { body, headers } = json(line.startsWith("PUT") ? { rules } : {});
    const sent = { body: body ?? null, headers: { ...(headers as object), ...condition } };
    await expectProblem(await at(line, firstRoot, sent), 412, "precondition-failed", "not-applied");
  }
  await expectProblem(await send("POST", `/tokens/${id}/rotate`), 400, "invalid-body", "not-applied");
  const { secrets } = await (
    await at(`POST /tokens/${id}/rotate`, firstRoot, json({ overlap: 86_400 }))
  ).json<{ secrets: { ends: number; created: number }[] }>();
  expect(Math.round(((secrets[0]?.ends ?? 0) - (secrets[1]?.created ?? 0)) / 3_600_000)).toBe(24);
});

async function pagesOf(list: "tokens" | "namespaces", secret: string): Promise<string[][]> {
  const pages: string[][] = [];
  for (let cursor: string | null = ""; cursor !== null;) {
    const response = await at(`GET /${list}?limit=2${cursor === "" ? "" : `&cursor=${cursor}`}`, secret);
    const page: Record<typeof list, { name: string }[]> & { cursor: string | null } = await response.json();
    pages.push(page[list].map(({ name }) => name));
    ({ cursor } = page);
  }
  return pages;
}

it("[Z16] a token sees and explains only the tokens of the namespaces in which it has tokens:read", async () => {
  const [own, other] = [keysIn(freshNamespace()), keysIn(freshNamespace())];
  const reader = await createToken([{ ns: own.ns, on: "tokens", may: ["read"] }]);
  const [first, second, foreign] = [
    await createToken([own]),
    await createToken([own]),
    await createToken([own, other]),
  ];
  const names = [reader, first, second].toSorted((a, b) => (a.id < b.id ? -1 : 1)).map(({ name }) => name);
  expect(await pagesOf("tokens", reader.secret)).toEqual([names.slice(0, 2), names.slice(2)]);
  const asked = json({ method: "PUT", path: `/ns/${own.ns}/kv/a` });
  expect(await jsonIn(await at(`POST /tokens/${first.id}/explain`, reader.secret, asked))).toMatchObject({
    allowed: true,
    needs: [{ rules: [own] }],
  });
  await expectProblem(await at(`GET /tokens/${foreign.id}`, reader.secret), 404, "token-not-found");
  expect(await statusAt(`POST /tokens/${foreign.id}/explain`, reader.secret, asked)).toBe(404);
  expect(await statusAt(`DELETE /tokens/${first.id}`, reader.secret)).toBe(403);
  for (const line of ["GET /tokens", `GET /tokens/${first.id}`]) expect(await statusAt(line, first.secret)).toBe(403);
  expect(await jsonIn(await at("POST /tokens/self/explain", first.secret, asked))).toMatchObject({ allowed: true });
});

it("[Z18] a pattern reaches and lists the namespaces that exist, however they were initialized", async () => {
  const team = freshNamespace();
  const { secret } = await createToken([keysIn(`${team}-*`)]);
  const explained = async () =>
    jsonIn(await at("POST /tokens/self/explain", secret, json({ method: "GET", path: `${team}-a/kv/a` })));
  expect(await statusAt(`PUT ${team}-a/kv/a`, secret)).toBe(403);
  expect(await explained()).toMatchObject({
    allowed: false,
    needs: [{ allowed: true }, { need: { on: "namespace" } }],
  });
  await put(`${team}-a/kv/a`, "1");
  expect([await statusAt(`PUT ${team}-a/kv/a`, secret), (await explained())["allowed"]]).toEqual([200, true]);
  await put(`${team}-b/decisions/a`, "1");
  await postJson(`${team}-c/leases`, { ttl: 1 });
  await get(`${team}-d/kv/a`);
  await put(`${team}/kv/a`, "1");
  const names = ["a", "b", "c"].map((end) => `${team.slice(4)}-${end}`);
  await expect.poll(async () => pagesOf("namespaces", secret)).toEqual([names.slice(0, 2), names.slice(2)]);
});

it("[Z4] a pattern observes a namespace before its first write, and does not initialize it", async () => {
  const ns = freshNamespace();
  const { secret } = await createToken([{ ns: "*", on: "store", may: ["read"] }]);
  for (const path of ["/metrics", "/status"]) expect(await statusAt(`GET ${ns}${path}`, secret)).toBe(200);
  const explained = await at("POST /tokens/self/explain", secret, json({ method: "GET", path: `${ns}/metrics` }));
  expect(await explained.json()).toMatchObject({ allowed: true });
  // It needs a namespace that exists.
  expect(await statusAt(`GET ${ns}/quota`, secret)).toBe(403);
});

it("a list in a namespace without a rule is explained as refused", async () => {
  const { secret } = await createToken([keysIn(freshNamespace())]);
  const path = `${freshNamespace()}/queues`;
  const explained = await at("POST /tokens/self/explain", secret, json({ method: "GET", path }));
  expect(await explained.json()).toMatchObject({ allowed: false, needs: [{ need: { on: "namespace" } }] });
  expect(await statusAt(`GET ${path}`, secret)).toBe(403);
});

it("[Z12] each route that declares that it changes nothing counts as a read before its token is known", () => {
  const reading = routes.filter(({ changesNothing }) => changesNothing === true);
  expect(
    reading.filter(({ method, example }) => !onlyReads({ method, url: `https://synod.test${example.url}` })),
    "add their paths to workers/gateway/only-reads.ts",
  ).toEqual([]);
});

it("only root reaches the system namespace, and none of its keys", async () => {
  const { secret } = await createToken([{ ns: "*", on: "store", may: ["read", "write"] }, keysIn("/ns/*")]);
  expect([
    await statusAt("GET /ns/_system/status", firstRoot),
    await statusAt("GET /ns/_system/status", secret),
  ]).toEqual([200, 403]);
  for (const one of [firstRoot, secret]) {
    for (const path of ["/kv/a", "/watch", "/v1/kv/a", "/statuses"])
      expect(await statusAt(`GET /ns/_system${path}`, one)).toBe(400);
  }
});

describe("[Z15] a limit", () => {
  const charge = Reflect.get(Buckets.prototype, "charge");
  // The bucket must not refill while a slow machine runs the test.
  beforeEach(() => {
    const charged = vi.spyOn(Buckets.prototype, "charge").mockImplementation(function (
      this: Buckets,
      name,
      rate,
      now,
      units,
    ) {
      charge.call(this, name, rate, now + 3_600_000, units);
    });
    return () => charged.mockRestore();
  });

  it("of the rate counts each operation of a batch, and gives 429 with Retry-After in every API", async () => {
    const ns = freshNamespace();
    const { secret } = await createToken([keysIn(ns)], { rate: 1 });
    const operations = Array.from({ length: 500 }, () => ({ get: { key: "a" } }));
    expect(await statusAt(`POST ${ns}/batch`, secret, json({ operations }))).toBe(200);
    for (const line of [`GET ${ns}/kv/a`, `GET ${ns}/v1/kv/a`, `POST ${ns}/v3/kv/range`]) {
      const { status, headers } = await at(line, secret);
      expect([status, headers.get("retry-after")]).toEqual([429, "5"]);
    }
    expect(await statusAt(`PUT ${ns}/leases/7`, secret)).toBe(404);
  });

  it("of the rate counts each instance of a request for many", async () => {
    const ns = freshNamespace();
    const { secret } = await createToken([{ ns: ns.slice(4), on: "services", may: ["write"] }], { rate: 1 });
    const renew = Array.from({ length: 300 }, (_, n) => ({ service: "web", instance: `web-${n}` }));
    expect(await statusAt(`POST ${ns}/services`, secret, json({ renew }))).toBe(200);
    const refused = await at(`POST ${ns}/services`, secret, json({ renew }));
    expect([refused.status, refused.headers.get("retry-after")]).toEqual([429, "5"]);
  });

  it("of the size holds for a body of unknown length too", async () => {
    const ns = freshNamespace();
    const { secret } = await createToken([keysIn(ns)], { maxBytes: 4 });
    const streamed = (text: string): RequestInit => ({
      body: new Response(text).body?.pipeThrough(new IdentityTransformStream()) ?? null,
    });
    const announced = (body: string): RequestInit => ({ body, headers: { "content-length": String(body.length) } });
    for (const sent of [announced, streamed]) {
      await expectProblem(
        await at(`PUT ${ns}/kv/${sent.name}`, secret, sent("12345")),
        413,
        "body-too-large",
        "not-applied",
      );
      expect(await statusAt(`PUT ${ns}/kv/${sent.name}`, secret, sent("1234"))).toBe(201);
      expect(await (await get(`${ns}/kv/${sent.name}`)).bytes()).toEqual(new TextEncoder().encode("1234"));
    }
    const refused = await at(`POST ${ns}/v3/lease/keepalive`, secret, streamed('{"ID":"7"}'));
    expect(await refused.text()).toContain("larger than max (4)");
  });

  it("holds for each request of a pipeline", async () => {
    const ns = freshNamespace();
    const { secret } = await createToken([keysIn(ns)], { maxBytes: 4 });
    const { webSocket } = await get(`${ns}/pipeline`, {
      upgrade: "websocket",
      "sec-websocket-protocol": `synod, bearer.${secret}`,
    });
    const frames: string[] = [];
    webSocket?.addEventListener("message", ({ data }) => void frames.push(data as string));
    webSocket?.accept();
    webSocket?.send(JSON.stringify({ requests: [{ id: 1, put: { key: "a", value: "12345" } }] }));
    await until("a result", async () => frames.find((frame) => frame.includes('"id":1')) ?? null);
    webSocket?.close();
    expect(frames.join("")).toContain("body-too-large");
  });
});

it("a server that asks for no token honours its own tokens, and takes any other for root", async () => {
  const ns = freshNamespace();
  const [plain, uuid] = [
    await createToken([keysIn("/ns/a")]),
    await createToken([keysIn("/ns/a")], { format: "uuid" }),
  ];
  const revoked = await createToken([keysIn(ns)]);
  await send("DELETE", `/tokens/${revoked.id}`);
  const secrets = [plain.secret, uuid.secret, revoked.secret, plain.secret.slice(0, -1), "other", unknownUuid()];
  const statuses = await Promise.all(secrets.map(async (secret) => (await get(`${ns}/kv/a`, bearer(secret))).status));
  expect(statuses).toEqual([403, 403, 401, 401, 404, 404]);
  expect(await statusAt(`GET ${ns}/kv/a`, unknownUuid())).toBe(401);
});

it("etcd's clients log in with a secret as their password", async () => {
  const ns = freshNamespace();
  const { id, secret } = await createToken([keysIn(ns)]);
  const login = async (password: string) => at(`POST ${ns}/v3/auth/authenticate`, null, json({ name: id, password }));
  for (const password of [secret, secondRoot])
    expect(await jsonIn(await login(password))).toMatchObject({ token: password });
  for (const password of [unknownUuid(), ""]) expect(await jsonIn(await login(password))).toMatchObject({ code: 3 });
  const range = { body: '{"key":"YQ=="}', headers: { authorization: secret } };
  expect([
    await statusAt(`POST ${ns}/v3/kv/range`, null, range),
    await statusAt("POST /v3/kv/range", null, range),
  ]).toEqual([200, 403]);
});

it("Consul's clients read their token, and cannot log out of one that is not from a login", async () => {
  const { id, name, secret } = await createToken([keysIn("/ns/a")], { format: "uuid", expires: Date.UTC(2999, 0) });
  const self = async (token: string) =>
    at("GET /v1/acl/token/self?stale", null, { headers: { "x-consul-token": token } });
  const shown = {
    AccessorID: id,
    SecretID: secret,
    Description: name,
    Policies: [],
    ExpirationTime: "2999-01-01T00:00:00.000Z",
  };
  expect(await jsonIn(await self(secret))).toMatchObject(shown);
  expect(await jsonIn(await self(firstRoot))).toMatchObject({
    SecretID: firstRoot,
    Policies: [{ Name: "global-management" }],
  });
  const unknown = await self(unknownUuid());
  expect([unknown.status, await unknown.text()]).toEqual([403, "ACL not found"]);
  expect([await statusAt("POST /v1/acl/logout", secret), (await get("/v1/acl/token/self")).status]).toEqual([403, 401]);
});

it("[Z19] a deployment logs decisions, operators' requests and wrong tokens, and an open server logs nothing", async () => {
  const ns = freshNamespace();
  const lines: string[] = [];
  const spy = vi.spyOn(console, "log").mockImplementation((text: string) => void lines.push(...text.split("\n")));
  onTestFinished(() => spy.mockRestore());
  await put(`${ns}/kv/a`, "1");
  const audited = { SYNOD_AUDIT: "" };
  await at(`PUT ${ns}/decisions/a`, firstRoot, { body: "1" }, audited);
  await at(`GET ${ns}/regions`, firstRoot, {}, audited);
  await at(`GET ${ns}/v1/kv/a?token=wrong`, null, { headers: { "cf-connecting-ip": "192.0.2.1" } }, audited);
  await at(`GET ${ns}/kv/a`, unknownUuid(), {}, audited);
  const own = lines.filter((line) => line.includes(ns.slice(4)) && !line.includes('"audit":"root"'));
  expect(own.map((line): unknown => JSON.parse(line))).toMatchObject([
    {
      audit: "write",
      token: "root",
      operation: "propose",
      resources: [{ on: "decisions", name: "a" }],
      outcome: "applied",
    },
    { audit: "operator", token: "root", path: "/regions" },
    { audit: "refused", token: "anonymous", address: "192.0.2.1", path: "/v1/kv/a", code: "unauthorized" },
    { audit: "refused", token: "anonymous", code: "unauthorized" },
  ]);
});
