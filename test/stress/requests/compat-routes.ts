/**
 * The routes of Consul's and etcd's APIs, which the OpenAPI document does not describe. Their names come from the
 * tables of permissions, and their fields from the examples in this file.
 */
import { fieldsOf, schemaOf, type Draft } from "./fields.ts";
import type { Reply } from "./http.ts";
import { jsonOf, type Route } from "./routes.ts";

const check = { CheckID: "ready", Name: "ready", Notes: "a", Status: "passing", TTL: "60s" };
const timing = { Interval: "60s", Timeout: "1s", DeregisterCriticalServiceAfter: "10m" };
const checks = [
  { CheckID: "page", HTTP: "", Method: "GET", Header: { a: ["b"] }, Body: "", ...timing },
  { CheckID: "port", TCP: "", ...timing },
];
const service = {
  ID: "web-1",
  Address: "",
  Port: 1,
  Tags: ["a"],
  Meta: { a: "b" },
  Weights: { Passing: 1, Warning: 1 },
};

const consulBodies: Readonly<Record<string, unknown>> = {
  "kv/": "a",
  "event/fire/": "a",
  txn: [{ KV: { Verb: "set", Key: "a", Value: "YQ==", Flags: 1, Index: 0 } }],
  "session/create": { Name: "a", TTL: "60s", LockDelay: "1s", Behavior: "release" },
  "acl/login": { AuthMethod: "a", BearerToken: "a" },
  "agent/service/register": { ...service, Name: "web", Check: check, Checks: checks },
  "agent/check/register": { ID: "alias", Name: "alias", ServiceID: "web-1", AliasService: "web-1" },
  "agent/check/update/": { Status: "passing", Output: "a" },
  "catalog/register": {
    Node: "n",
    Address: "",
    NodeMeta: { a: "b" },
    Service: { ...service, Service: "web" },
    Check: check,
  },
  "catalog/deregister": { Node: "n", ServiceID: "web-1", CheckID: "ready" },
};

/** The query parameters of the routes that match. */
const consulQueries: readonly (readonly [RegExp, Draft["query"]])[] = [
  [/^GET kv/, { recurse: "", keys: "", separator: "/", index: 1, wait: "1s", dc: "local" }],
  [/^PUT kv/, { flags: 1, cas: 1, acquire: "a", release: "a" }],
  [/^DELETE kv/, { recurse: "", cas: 1 }],
  [/^GET \w+\/service\/$/, { tag: "a", filter: "a", near: "a", passing: true, "node-meta": "a:b", index: 1 }],
  [/^GET (health|catalog\/(node|serv)|agent\/(services|checks))/, { filter: "a" }],
  [/^PUT agent\/check\/(pass|warn|fail)/, { note: "a" }],
  [/maintenance/, { enable: true, reason: "a" }],
  [/event/, { name: "a" }],
];

const range = { key: "a", range_end: "b", limit: 1, revision: 0, sort_order: "ASCEND", min_mod_revision: 0 };
const put = { key: "a", value: "a", lease: 0, prev_kv: true };
const leader = { name: "a", key: "a/1", rev: 1, lease: 1 };

/** The bodies of the calls that end with the key. */
const etcdBodies: Readonly<Record<string, unknown>> = {
  "/range": range,
  "/put": put,
  "/deleterange": { key: "a", range_end: "b", prev_kv: true },
  "/txn": {
    compare: [{ key: "a", target: "VERSION", version: 1 }],
    success: [{ request_put: put }],
    failure: [{ request_range: range }],
  },
  "/compaction": { revision: 1 },
  "/hashkv": { revision: 0 },
  "/grant": { TTL: 60, ID: 0 },
  "/revoke": { ID: 1 },
  "/timetolive": { ID: 1, keys: true },
  "/keepalive": { ID: 1 },
  "/lock": { name: "a", lease: 1 },
  "/unlock": { key: "a/1" },
  "/campaign": { name: "a", lease: 1, value: "a" },
  "/proclaim": { leader, value: "a" },
  "/resign": { leader },
  "/leader": { name: "a" },
  "/observe": { name: "a" },
  "/authenticate": { name: "a", password: "a" },
  watch: { create_request: { key: "a", range_end: "b", start_revision: 0, watch_id: 0, filters: ["NOPUT"] } },
};

/** These APIs have no schemas. A complete reply that claims to be JSON must be JSON, in one line or in several. */
function misfit({ type, text }: Reply): string | null {
  const isJson =
    jsonOf(text) !== undefined || text.split("\n").every((line) => line === "" || jsonOf(line) !== undefined);
  return type.startsWith("application/json") && !isJson ? "the body is no JSON" : null;
}

function routeOf(name: string, path: Draft["path"], query: Draft["query"], body: unknown): Route {
  const example = {
    path,
    query: "enable" in query ? { enable: false } : {},
    header: {},
    body,
  };
  const parts = { path: schemaOf(path), query: schemaOf(query), ...(body !== undefined && { body: schemaOf(body) }) };
  const type = typeof body === "string" ? "application/octet-stream" : "application/json";
  return { name, example, type, misfit, fields: fieldsOf(example, parts) };
}

/** The path is a variable so that the compiler skips the import: the types of Node and of Workers conflict. */
const tablesOf = async (api: string): Promise<Readonly<Record<string, Readonly<Record<string, object>>>>> =>
  (await import(`../../../workers/compat/${api}/permissions.ts`)) as Record<string, Record<string, object>>;

export async function compatRoutes(): Promise<readonly Route[]> {
  const { permissions = {} } = await tablesOf("consul");
  const consul = Object.entries(permissions).flatMap(([endpoint, methods]) =>
    Object.keys(methods).map((method) => {
      const isOpen = endpoint.endsWith("/");
      const rest = endpoint.includes("check/") ? "ready" : /^agent\/(?!.*name)/.test(endpoint) ? "web-1" : "web";
      const [, query = {}] = consulQueries.find(([pattern]) => pattern.test(`${method} ${endpoint}`)) ?? [];
      const body = method === "GET" || method === "DELETE" ? undefined : consulBodies[endpoint];
      return routeOf(`${method} /v1/${endpoint}${isOpen ? "{rest}" : ""}`, isOpen ? { rest } : {}, query, body);
    }),
  );

  const { calls = {}, probes = {} } = await tablesOf("etcd");
  const etcd = Object.keys(calls).map((call) => {
    const [, body = {}] =
      Object.entries(etcdBodies).find(([end]) => call.endsWith(end) && !call.startsWith("auth/user")) ?? [];
    return routeOf(`POST /v3/${call}`, {}, {}, body);
  });
  return [...consul, ...etcd, ...Object.keys(probes).map((path) => routeOf(`GET ${path}`, {}, {}, undefined))];
}
