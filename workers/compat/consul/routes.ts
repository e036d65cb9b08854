/**
 * The routes of Consul's HTTP API: `/v1/...`. All errors have Consul's form. Unsupported endpoints get 404 or 501 with
 * an explanation. `docs/reference/consul.md` lists them.
 */
import type { NeedJson } from "../../../src/tokens/needs.ts";
import { aclEndpoints } from "./acl.ts";
import { agentCheckEndpoints } from "./services/agent-checks.ts";
import { consulPathOf } from "./agent-path.ts";
import { agentServiceEndpoints } from "./services/agent-services.ts";
import { Call, checkCall, checkWrite, type Endpoints, type Method, type Handler } from "./call.ts";
import { catalogEndpoints } from "./services/catalog.ts";
import { redirectToCleanPath } from "./clean-paths.ts";
import { plainText, ConsulError } from "./errors.ts";
import { eventEndpoints } from "./kv/event.ts";
import { healthEndpoints } from "./services/health.ts";
import { kvEndpoints } from "./kv/kv.ts";
import { permissions } from "./permissions.ts";
import { prometheusEndpoints } from "./services/prometheus.ts";
import { sessionEndpoints } from "./kv/session.ts";
import { statusEndpoints } from "./status.ts";
import { txnEndpoints } from "./kv/txn.ts";
import type { Traffic } from "../../context.ts";
import type { App, RouteContext } from "../../http/routing/dispatch.ts";
import { Problem } from "../../http/responses/problems.ts";
import { needsOfScope, type Permission } from "../../http/routing/permissions.ts";

const table = {
  ...kvEndpoints,
  ...txnEndpoints,
  ...sessionEndpoints,
  ...statusEndpoints,
  ...eventEndpoints,
  ...catalogEndpoints,
  ...healthEndpoints,
  ...agentServiceEndpoints,
  ...agentCheckEndpoints,
  ...prometheusEndpoints,
  ...aclEndpoints,
};

/** The type makes compilation fail if a method of an endpoint has no declared permission. */
const declared: Readonly<Record<string, Partial<Record<string, Permission>>>> = permissions satisfies {
  [Name in keyof typeof table]: Record<keyof (typeof table)[Name], Permission>;
};

export const endpoints: Endpoints = table;

/** Endpoints that accept any continuation. The longest name is first, so that the most specific one is found. */
const open = Object.keys(endpoints)
  .filter((name) => name.endsWith("/"))
  .toSorted((a, b) => b.length - a.length);

const nameOf = (path: string): string | null =>
  Object.hasOwn(endpoints, path) ? path : (open.find((one) => path.startsWith(one)) ?? null);

const traffic: ReadonlyMap<string | null, Traffic> = new Map<keyof typeof table, Traffic>([
  ["session/renew/", "leases"],
  ["agent/check/pass/", "services"],
  ["agent/check/warn/", "services"],
  ["agent/check/fail/", "services"],
  ["agent/check/update/", "services"],
]);

export function consulTrafficOf(path: string): Traffic | undefined {
  const found = consulPathOf(path);
  return found === null ? undefined : traffic.get(nameOf(found.endpoint));
}

export function addConsulRoutes(app: App): void {
  for (const path of ["/v1", "/v1/*", "//v1/*", "/agent/:node/v1", "/agent/:node/v1/*", "/agent/:node//v1/*"])
    app.all(path, answerCall);
}

async function answerCall({ req, env, var: variables }: RouteContext): Promise<Response> {
  const { agent, endpoint } = consulPathOf(req.path) ?? { agent: null, endpoint: "" };
  if (agent === null) return plainText("Invalid node name in /agent/{node}/v1", 400);
  // `GET /v1/kv?recurse` is served like `/v1/kv/?recurse`, to which Consul would redirect it.
  const path = endpoint === "kv" && req.method === "GET" ? "kv/" : endpoint;
  const name = nameOf(path);
  const methods = name === null ? undefined : endpoints[name];
  if (name === null || methods === undefined) return redirectToCleanPath(req.raw) ?? unsupportedEndpoint(path);
  const allow = Object.keys(methods).join(",");
  const method = req.method === "HEAD" ? "GET" : req.method;
  if (method === "OPTIONS") return new Response(null, { status: 200, headers: { allow } });
  const handler = isMethod(method) ? methods[method] : undefined;
  if (handler === undefined) return plainText(`method ${req.method} not allowed`, 405, { allow });
  const call = new Call(variables.context, req.raw, path.slice(name.length), agent);
  checkCall(call, env);
  // `txn` calls `checkWrite` itself, because only its body shows whether it writes.
  if (method !== "GET" && name !== "txn") checkWrite(call);
  const answer = await handle(handler, declared[name]?.[method] ?? "any-rule", call);
  return req.method === "HEAD" ? new Response(null, answer) : answer;
}

async function handle(handler: Handler, permission: Permission, call: Call): Promise<Response> {
  try {
    if (call.context.access !== null) call.permit(needsOfScope(permission));
    return await handler(call);
  } catch (error) {
    throw error instanceof Problem && error.code === "forbidden" ? denied(error, call.context.principal.id) : error;
  }
}

const isMethod = (method: string): method is Method => ["GET", "PUT", "POST", "DELETE"].includes(method);

/** Consul's endpoints that Synod does not have, with the explanation. */
const unsupported: Readonly<Record<string, string>> = {
  acl: "managing ACLs: tokens are managed at /tokens",
  "agent/check/": "this call about checks",
  "agent/connect/": "Connect, the service mesh",
  "agent/force-leave": "changing the members: use `synod regions`",
  "agent/host": "facts about the host",
  "agent/join": "changing the members: use `synod regions`",
  "agent/leave": "changing the members: use `synod regions`",
  "agent/metrics": "Consul's metrics",
  "agent/monitor": "streaming logs",
  "agent/reload": "reloading the configuration",
  "agent/token": "ACLs of an agent: each request has its own token",
  "catalog/connect": "Connect, the service mesh",
  "catalog/gateway-services": "Connect, the service mesh",
  config: "configuration entries",
  connect: "Connect, the service mesh",
  coordinate: "network coordinates: the nearest instances come first by region",
  "discovery-chain": "Connect, the service mesh",
  "exported-services": "cluster peering",
  "health/connect": "Connect, the service mesh",
  "health/ingress": "Connect, the service mesh",
  "imported-services": "cluster peering",
  internal: "Consul's internal calls",
  namespace: "Consul's namespaces: independent ones are reached by /ns/{namespace}/v1/...",
  namespaces: "Consul's namespaces: independent ones are reached by /ns/{namespace}/v1/...",
  operator: "operating Consul's servers",
  partition: "admin partitions",
  partitions: "admin partitions",
  peering: "cluster peering",
  peerings: "cluster peering",
  query: "prepared queries: GET /services/{name} has failover between regions",
  snapshot: "snapshots: a namespace's state is no file",
};

const unsupportedNames = Object.keys(unsupported).toSorted((a, b) => b.length - a.length);

function unsupportedEndpoint(path: string): Response {
  const name = unsupportedNames.find((one) => path === one || path.startsWith(one.endsWith("/") ? one : `${one}/`));
  if (name !== undefined) return plainText(`not supported by Synod: ${unsupported[name]}`, 501);
  return plainText("no such endpoint: docs/reference/consul.md lists those that Synod has", 404);
}

const resources: Readonly<Record<string, string>> = { keys: "key", services: "service", events: "event" };

/** A missing permission in Consul's words, which its clients recognize. */
function denied({ message, options }: Problem, accessor: string): ConsulError {
  const { on = "", may, name, prefix, anyName } = (options.extra?.["missing"] ?? {}) as Partial<NeedJson>;
  const permission = on === "leases" ? "session:write" : `${resources[on]}:${may}`;
  if (on !== "leases" && resources[on] === undefined) return new ConsulError(403, `Permission denied: ${message}`);
  const resource = on === "leases" ? name?.replace("session/", "") : (name ?? prefix ?? "");
  const where = anyName === true ? "" : ` on ${JSON.stringify(resource)}`;
  return new ConsulError(
    403,
    `Permission denied: token with AccessorID '${accessor}' lacks permission '${permission}'${where}`,
  );
}
