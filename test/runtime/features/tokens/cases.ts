/** One request for each declared route of every API. A new route appears here by its declaration. */
import { permissions as consul } from "../../../../workers/compat/consul/permissions.ts";
import { calls, probes, type EtcdPermission } from "../../../../workers/compat/etcd/permissions.ts";
import type { Route } from "../../../../workers/http/routing/declaration.ts";
import { routes } from "../../../../workers/gateway/routes.ts";

export interface Sample {
  readonly method: string;
  /** After the namespace. */
  readonly url: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
}

export interface Case extends Sample {
  readonly title: string;
  readonly api: "native" | "etcd" | "consul";
  readonly permission: EtcdPermission;
  /** The route declares that it only reads, although its method is not GET. */
  readonly changesNothing?: boolean;
  /** Requests that must come first. */
  readonly before: readonly Sample[];
  /** That of a successful request, if it is known. */
  readonly status?: number;
}

function exampleOf({ method, example: { url, body, status }, body: declared }: Route): Sample {
  const type = typeof body === "string" ? (declared?.type ?? "") : "application/json";
  const headers = {
    ...(body === undefined ? {} : { "content-type": type }),
    ...(status === 101 ? { upgrade: "websocket" } : {}),
  };
  return {
    method,
    url,
    headers,
    ...(body === undefined ? {} : { body: typeof body === "string" ? body : JSON.stringify(body) }),
  };
}

const native = routes.map((route): Case => ({
  ...exampleOf(route),
  title: `${route.method} ${route.path}`,
  api: "native",
  permission: route.permission,
  changesNothing: route.changesNothing === true,
  before: (route.example.after ?? []).flatMap((id) => routes.filter((one) => one.id === id)).map(exampleOf),
  // The examples are sent by root, which has no token to revoke.
  status: route.id === "revokeOwnToken" ? 200 : route.example.status,
}));

const key = btoa("a");
const leader = { leader: { name: key, key, rev: 2, lease: 7 } };

/** Other calls are sent with an empty message. */
const etcdBodies: Readonly<Record<string, object>> = {
  "kv/range": { key },
  "kv/put": { key, prev_kv: true },
  "kv/deleterange": { key, prev_kv: true },
  "kv/txn": { compare: [{ key }], success: [{ request_put: { key: btoa("b") } }] },
  "kv/batch": { requests: [{ request_txn: { compare: [{ key }], success: [{ request_put: { key: btoa("b") } }] } }] },
  "kv/compaction": { revision: 1 },
  "lease/grant": { TTL: 60 },
  "lock/lock": { name: btoa("lock") },
  "lock/unlock": { key },
  "election/campaign": { name: btoa("election") },
  "election/proclaim": leader,
  "election/resign": leader,
  "election/leader": { name: key },
  "election/observe": { name: btoa("election") },
  watch: { create_request: { key } },
};

const etcd = [
  ...Object.entries(calls).map(([name, permission]) => {
    return { method: "POST", url: `/v3/${name}`, body: JSON.stringify(etcdBodies[name] ?? {}), permission };
  }),
  ...Object.entries(probes).map(([url, permission]) => ({ method: "GET", url, permission })),
].map((one): Case => ({ ...one, title: `${one.method} ${one.url}`, api: "etcd", before: [] }));

const service = { ID: "web", Name: "web", Check: { CheckID: "web", TTL: "1h" } };
const registration = { method: "PUT", url: "/v1/agent/service/register", body: JSON.stringify(service) };

/** In a URL, it stands for the id of a session that the token has created. */
export const ownSession = "OWN-SESSION";
const ofSession = ["session/destroy/", "session/renew/", "session/info/"];

/** Other endpoints are sent without a body, and with the name `web` if they take one. */
const consulRequests: Readonly<Record<string, { readonly rest?: string; readonly body?: object }>> = {
  ...Object.fromEntries(ofSession.map((name) => [name, { rest: ownSession }])),
  txn: { body: [{ KV: { Verb: "set", Key: "a" } }, { KV: { Verb: "get-or-empty", Key: "b" } }] },
  "catalog/register": { body: { Node: "n", Address: "192.0.2.1", Service: { Service: "web" } } },
  "catalog/deregister": { body: { Node: "synod", ServiceID: "web" } },
  "agent/service/register": { body: service },
  "agent/check/register": { body: { Name: "second", ServiceID: "web", TTL: "1h" } },
  "agent/check/update/": { body: { Status: "passing" } },
  "agent/service/maintenance/": { rest: "web?enable=false" },
  "agent/maintenance": { rest: "?enable=false" },
};

const ofConsul = Object.entries(consul).flatMap(([name, methods]) =>
  Object.entries<EtcdPermission>(methods).map(([method, permission]): Case => {
    const { rest = name.endsWith("/") ? "web" : "", body } = consulRequests[name] ?? {};
    return {
      ...{ title: `${method} /v1/${name}`, api: "consul", permission, method, url: `/v1/${name}${rest}` },
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
      before: name.startsWith("agent/") || name === "catalog/deregister" ? [registration] : [],
    };
  }),
);

export const cases: readonly Case[] = [...native, ...etcd, ...ofConsul];
