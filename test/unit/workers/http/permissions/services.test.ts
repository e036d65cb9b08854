/** Permissions of the registry in Synod's API, Consul's and DNS, with the holes that Consul has had. */
import { describe, expect, it } from "vitest";
import type { Rule } from "../../../../../src/tokens/rules.ts";
import { encodeCursor } from "../../../../../workers/http/routing/cursors.ts";
import { revision, type ByteString } from "../../../../../src/support/brand.ts";
import { Gateway, rule } from "../../../../support/gateway/permissions.ts";

const services = (may: string, name?: string): Rule => rule("services", may, name);
const own = services("read write", "web");
const at = { address: "192.0.2.1", port: 80, ttl: 60 };
const ttl = { TTL: "1h" };
const command = { kind: "command", args: ["true"], interval: 10 };

/** `web-1` of `web` and `db-1` of `secret` are on the shared node. `db-2` is on `vault`, which has a check. */
async function prepared(): Promise<Gateway> {
  const gateway = new Gateway();
  const { root } = gateway;
  await root.must("PUT /v1/agent/service/register", { Name: "web", ID: "web-1", Address: "192.0.2.1", Check: ttl });
  const checks = [ttl, { ...ttl, CheckID: "db-alive" }];
  await root.must("PUT /v1/agent/service/register", {
    Name: "secret",
    ID: "db-1",
    Address: "192.0.2.9",
    Checks: checks,
  });
  const check = { CheckID: "disk", Name: "disk", Status: "passing" };
  await root.must("PUT /v1/catalog/register", {
    Node: "vault",
    Address: "192.0.2.8",
    Service: { Service: "secret", ID: "db-2" },
    Check: check,
  });
  return gateway;
}

type Hole = readonly [title: string, line: string, body?: object];

const register = "PUT /v1/agent/service/register";
const inCatalog = (more: object) => ({ Node: "vault", SkipNodeUpdate: true, ...more });
const mine = { Name: "web", ID: "web-2" };

const holes: readonly Hole[] = [
  ["a foreign lookup", "GET /services/other"],
  ["a foreign instance", "GET /services/other/db-1"],
  ["foreign events", "GET /services/other/events"],
  ["the list of a wider prefix", "GET /services?prefix=web"],
  ["the events of all services", "GET /services/-/events"],
  ["a foreign registration", "PUT /services/other/a", at],
  ["a foreign removal", "DELETE /services/other/db-1"],
  ["a foreign report", "PUT /services/other/db-1/checks/db-alive", { status: "critical" }],
  ["a foreign maintenance", "PUT /services/other/db-1/maintenance", { reason: "no" }],
  [
    "an http check",
    "PUT /services/web/a",
    { ...at, checks: [{ kind: "http", url: "https://localhost/", interval: 10 }] },
  ],
  [
    "a tcp check",
    "PUT /services/web/a",
    { ...at, checks: [{ kind: "tcp", host: "localhost", port: 1, interval: 10 }] },
  ],
  ["a command for a host", "PUT /services/web/a", { ...at, checks: [command] }],
  ["an alias of a foreign instance", "PUT /services/web/a", { ...at, checks: [{ kind: "alias", instance: "db-1" }] }],
  ["an alias of a missing instance", "PUT /services/web/a", { ...at, checks: [{ kind: "alias", instance: "later" }] }],
  ["an alias of a node", "PUT /services/web/a", { ...at, checks: [{ kind: "alias", node: "vault" }] }],
  ["a name that shadows a foreign check", "PUT /services/web/db-1:1", { ...at, checks: [{ kind: "ttl", ttl: 60 }] }],
  ["Consul's foreign lookup", "GET /v1/health/service/other"],
  ["Consul's foreign catalog", "GET /v1/catalog/service/other"],
  ["Consul's foreign checks", "GET /v1/health/checks/other"],
  ["a foreign health by name", "GET /v1/agent/health/service/name/other"],
  ["foreign targets of Prometheus", "GET /v1/sd/prometheus?service=web&service=other"],
  ["an own name with a foreign id", register, { Name: "web", ID: "db-1" }],
  ["a foreign name with an own id", register, { Name: "other", ID: "web-1" }],
  ["the id of a foreign check", register, { ...mine, Check: { ...ttl, CheckID: "db-alive" } }],
  ["Consul's http check", register, { ...mine, Check: { HTTP: "https://localhost/", Interval: "10s" } }],
  ["Consul's alias", register, { ...mine, Check: { AliasService: "db-1" } }],
  ["the removal of a foreign id", "PUT /v1/agent/service/deregister/db-1"],
  ["that removal by GET", "GET /v1/agent/service/deregister/db-1"],
  ["the maintenance of a foreign id", "PUT /v1/agent/service/maintenance/db-1?enable=true"],
  ["the maintenance of the node", "PUT /agent/vault/v1/agent/maintenance?enable=true"],
  ["a check for a foreign id", "PUT /v1/agent/check/register", { Name: "x", ServiceID: "db-1", ...ttl }],
  ["a check of the node", "PUT /v1/agent/check/register", { Name: "x", ...ttl }],
  [
    "an http check for an own id",
    "PUT /v1/agent/check/register",
    { Name: "x", ServiceID: "web-1", HTTP: "https://localhost/", Interval: "10s" },
  ],
  ["a foreign check for an own id", "PUT /v1/agent/check/register", { Name: "db-alive", ServiceID: "web-1", ...ttl }],
  ["a report on a foreign check", "PUT /v1/agent/check/fail/db-alive"],
  ["that report by GET", "GET /v1/agent/check/pass/db-alive"],
  ["an update of a foreign check", "PUT /v1/agent/check/update/db-alive", { Status: "passing" }],
  ["the removal of a foreign check", "PUT /v1/agent/check/deregister/db-alive"],
  ["the removal of a node's check", "PUT /agent/vault/v1/agent/check/deregister/disk"],
  [
    "a node's address",
    "PUT /v1/catalog/register",
    { Node: "vault", Address: "192.0.2.66", Service: { Service: "web" } },
  ],
  ["a node's check", "PUT /v1/catalog/register", inCatalog({ Check: { CheckID: "x", Name: "x" } })],
  ["a foreign id in the catalog", "PUT /v1/catalog/register", inCatalog({ Service: { Service: "web", ID: "db-2" } })],
  ["a foreign name in the catalog", "PUT /v1/catalog/register", inCatalog({ Service: { Service: "other" } })],
  [
    "a foreign check beside an own service",
    "PUT /v1/catalog/register",
    inCatalog({ Service: { Service: "web" }, Check: { CheckID: "x", Name: "x", ServiceID: "db-2" } }),
  ],
  [
    "a node's check id for an own service",
    "PUT /v1/catalog/register",
    inCatalog({ Service: { Service: "web" }, Check: { CheckID: "disk", Name: "x", ServiceID: "web" } }),
  ],
  [
    "a foreign check id for an own instance in the catalog",
    "PUT /v1/catalog/register",
    { Node: "synod", SkipNodeUpdate: true, Check: { CheckID: "db-alive", Name: "x", ServiceID: "web-1" } },
  ],
  ["the removal of a foreign id from the catalog", "PUT /v1/catalog/deregister", { Node: "vault", ServiceID: "db-2" }],
  ["the removal of a node", "PUT /v1/catalog/deregister", { Node: "vault" }],
];

it.each(holes.map(([title, line, body]) => [title, line, body] as const))(
  "[Z23] refuses %s, changes nothing, and does not name the stored service",
  async (_, line, body) => {
    const gateway = await prepared();
    const { store } = gateway.store.driver;
    const before = store.appliedSlot;
    const { status, text } = await gateway.token(own).send(line, body);
    expect([status, store.appliedSlot], text).toEqual([403, before]);
    expect(text).not.toContain("secret");
  },
);

const allowed: readonly (readonly [line: string, body?: object])[] = [
  ["GET /services/web"],
  ["GET /services/web/web-1"],
  ["PUT /services/web/a", { ...at, checks: [{ kind: "alias", instance: "web-1" }] }],
  ["PUT /services/web/a:1", { ...at, checks: [{ kind: "ttl", ttl: 60 }] }],
  ["PUT /services/web/web-1/checks/service:web-1", { status: "passing" }],
  ["DELETE /services/web/web-1"],
  [register, { ...mine, Checks: [{ ...ttl, CheckID: "new" }, { AliasService: "web-2" }] }],
  [register, { Name: "web", ID: "web-1", Check: ttl }],
  ["PUT /agent/host-7/v1/agent/service/register", mine],
  ["PUT /v1/catalog/register", inCatalog({ Service: { Service: "web" } })],
  ["PUT /v1/agent/check/register", { Name: "x", ServiceID: "web-1", ...ttl }],
  ["PUT /v1/agent/check/pass/service:web-1"],
  ["PUT /v1/agent/check/deregister/service:web-1"],
  ["PUT /v1/agent/service/maintenance/web-1?enable=true"],
  ["PUT /v1/agent/service/deregister/web-1"],
  ["PUT /v1/catalog/deregister", { Node: "synod", ServiceID: "web-1" }],
  ["GET /v1/agent/service/web-1"],
  ["GET /v1/health/service/web"],
];

it.each(allowed.map(([line, body]) => [line, body] as const))(
  "[Z23] allows %s for the token's own service",
  async (line, body) => {
    await (await prepared()).token(own).must(line, body);
  },
);

it("[Z23] an own name in the path does not reach a foreign id", async () => {
  const gateway = await prepared();
  const token = gateway.token(own);
  const { status, text } = await token.send("PUT /services/web/db-1", at);
  expect([status, text.includes("secret")]).toEqual([409, false]);
  expect(await token.must("DELETE /services/web/db-1")).toMatchObject({ deleted: false });
  expect((await token.send("GET /services/web/db-1")).status).toBe(404);
  await gateway.root.must("PUT /v1/agent/check/pass/db-alive");
});

it("[Z23] each entry of a bulk change has its own result, and keeps its idempotency key", async () => {
  const gateway = await prepared();
  const entries = [
    { service: "other", instance: "a", ...at },
    { service: "web", instance: "b", ...at, checks: [command] },
    { service: "web", instance: "c", ...at, checks: [{ kind: "alias", instance: "db-1" }] },
    { service: "web", instance: "d", ...at },
  ];
  const body = {
    register: entries,
    renew: [{ service: "secret", instance: "db-1" }],
    deregister: [{ service: "secret", instance: "db-2" }],
  };
  const token = gateway.token(own);
  const statuses = async () => {
    const results = Object.values(await token.must("POST /services", body, { "idempotency-key": "k" })).flat();
    return results.map((one) => (one as { readonly status: number }).status);
  };
  expect(await statuses()).toEqual([403, 403, 403, 201, 403, 403]);
  token.rules = [services("read write check", "web")];
  expect(await statuses()).toEqual([403, 201, 403, 201, 403, 403]);
});

it("[Z23] a host lists and reports only the checks of its token's services", async () => {
  const gateway = await prepared();
  for (const path of ["web/a", "secret/b"])
    await gateway.root.must(`PUT /services/${path}`, { ...at, checks: [command] });
  type Listed = readonly { readonly instance: string; readonly id: string; readonly version: string }[];
  const all = (await gateway.root.must("GET /nodes/synod/checks"))["checks"] as Listed;
  const token = gateway.token(own);
  expect(await token.must("GET /nodes/synod/checks")).toMatchObject({ checks: [{ instance: "a" }] });
  const results = all.map(({ instance, id, version }) => ({ instance, id, version, status: "passing" }));
  expect(await token.must("POST /nodes/synod/results", { results })).toMatchObject({
    results: [{ status: 200 }, { status: 403 }],
  });
});

it("[Z25] a forged cursor does not leave the prefix of a list of services", async () => {
  const gateway = await prepared();
  const cursor = encodeCursor({ revision: revision(1), after: "a" as ByteString });
  const token = gateway.token({ ...services("read"), prefix: "w" });
  expect(await token.must(`GET /services?prefix=w&cursor=${cursor}`)).toMatchObject({ services: [{ name: "web" }] });
});

describe("Consul's lists", () => {
  const header = "x-consul-results-filtered-by-acls";

  it.each([
    ["catalog/services", "web"],
    ["catalog/services?node-meta=a:b", "{}"],
    ["catalog/nodes", "synod"],
    ["catalog/node/synod", "web-1"],
    ["catalog/node/vault", "null"],
    ["catalog/node-services/synod", "web-1"],
    ["health/state/any", "web-1"],
    ["health/node/synod", "web-1"],
    ["health/node/vault", "[]"],
    ["agent/services", "web-1"],
    ["agent/checks", "web-1"],
    ["sd/prometheus", "[]"],
  ])("[Z25] %s leaves out foreign services and nodes, and says so", async (path, part) => {
    const gateway = await prepared();
    const { status, text, headers } = await gateway.token(own).send(`GET /v1/${path}`);
    expect([status, headers.get(header), text]).toEqual([200, "true", expect.stringContaining(part)]);
    expect(text).not.toMatch(/secret|db-|vault|disk/);
    const whole = await gateway.token(services("read")).send(`GET /v1/${path}`);
    expect([whole.headers.get(header), whole.text]).toEqual([null, (await gateway.root.send(`GET /v1/${path}`)).text]);
  });

  it("[Z25] show a node with its checks to the readers of one of its services", async () => {
    const token = (await prepared()).token(services("read", "secret"));
    expect((await token.send("GET /v1/catalog/nodes")).text).toContain("vault");
    expect((await token.send("GET /v1/health/node/vault")).text).toContain("disk");
  });

  it.each(["agent/service/", "agent/health/service/id/"])("[Z25] %s treats a foreign id as missing", async (path) => {
    const token = (await prepared()).token(own);
    const [foreign, missing] = [await token.send(`GET /v1/${path}db-1`), await token.send(`GET /v1/${path}db-7`)];
    expect([foreign.status, foreign.text]).toEqual([404, missing.text.replace("db-7", "db-1")]);
  });

  it.each(["health/service/web?index=999", "agent/service/web-1?hash="])(
    "[Z3] a wait at %s ends with its permission",
    async (path) => {
      const gateway = await prepared();
      const token = gateway.token(own);
      const { ContentHash: hash } = await token.must("GET /v1/agent/service/web-1");
      const waiting = token.send(`GET /v1/${path}${path.endsWith("=") ? String(hash) : ""}`);
      await gateway.store.pass(1000);
      token.rules = [services("read", "other")];
      const narrowedAt = gateway.store.now;
      expect((await waiting).status).toBe(403);
      expect(gateway.store.now - narrowedAt).toBeLessThan(10_000);
    },
  );
});

it.each([
  ["web.service", [own], 0],
  ["secret.service", [own], 5],
  ["missing.service", [own], 5],
  ["vault.node", [own], 5],
  ["missing.node", [own], 5],
  ["vault.node", [services("read", "secret")], 0],
  ["missing.node", [services("read")], 3],
])("[Z25] DNS for %s with %j has the code %i", async (name, rules, code) => {
  const gateway = await prepared();
  await gateway.root.must("PUT /v1/agent/check/pass/service:web-1");
  expect(await gateway.token(...rules).must(`GET /dns-query?name=${name}.synod&type=A`)).toMatchObject({
    Status: code,
  });
});

it.each([
  [{ Name: "web", Address: "192.0.2.1", Tags: ["new"] }, 200],
  [{ Name: "web", Address: "192.0.2.7" }, 403],
  [{ Name: "shop", Address: "192.0.2.1" }, 403],
])("[Z23] a token without check registers %j for an instance that keeps its command: %i", async (sent, status) => {
  const gateway = new Gateway();
  const Check = { Args: ["true"], Interval: "10s" };
  await gateway.root.must(register, { Name: "web", ID: "web-1", Address: "192.0.2.1", Check });
  const client = gateway.token(own, services("write", "shop"));
  expect((await client.send(register, { ...sent, ID: "web-1" })).status).toBe(status);
});

it("[S15] a token that may only write a service renews and removes an instance with Synod-Registration", async () => {
  const token = new Gateway().token(services("write", "web"));
  const headers = { "synod-registration": "a" };
  await token.must("PUT /services/web/web-1", at, headers);
  const renew = [{ service: "web", instance: "web-1" }];
  expect(await token.must("POST /services", { renew }, headers)).toMatchObject({ renew: [{ status: 200 }] });
  expect(await token.must("DELETE /services/web/web-1", undefined, headers)).toMatchObject({ deleted: true });
});

it("[S15] a token that may only write a service can confirm the port of an instance", async () => {
  const gateway = new Gateway();
  await gateway.root.must("PUT /services/web/web-1", at, { "synod-registration": "owner@192.0.2.1:80" });
  const token = gateway.token(services("write", "web"));
  const renewAs = async (port: number) => {
    const renew = [{ service: "web", instance: "web-1" }];
    return token.must("POST /services", { renew }, { "synod-registration": `other@192.0.2.1:${port}` });
  };
  expect([await renewAs(80), await renewAs(81)]).toMatchObject([200, 409].map((status) => ({ renew: [{ status }] })));
});
