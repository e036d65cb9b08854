/** The requests of `cases.ts`, completed so that each one writes if its route can, and its token allows it. */
import { cases, type Case, type Sample } from "./cases.ts";

export interface Attempt extends Case {
  /** Whether the request writes if its token may do everything. */
  readonly writes: boolean;
  /** Sent over the WebSocket that the request opens. */
  readonly message?: object;
}

/** In a URL, it stands for the name of the test's namespace. */
export const ownNamespace = "OWN-NAMESPACE";

const json = (method: string, url: string, body: object): Sample => ({
  ...{ method, url, headers: { "content-type": "application/json" } },
  body: JSON.stringify(body),
});

/** What the requests to the APIs of etcd and Consul change. The first write has the revision 2. */
const compatData: readonly Sample[] = [
  json("POST", "/v3/lease/grant", { ID: 7, TTL: 3600 }),
  json("POST", "/v3/kv/put", { key: btoa("a"), value: btoa("1"), lease: 7 }),
  { method: "PUT", url: "/kv/web", body: "1" },
];
const session = json("PUT", "/v1/session/create", { TTL: "1h" });

/** The calls of etcd that write nothing. Synod's own routes declare that with `changesNothing`. */
const notWriting = [
  /^POST \/v3\/(kv\/range|kv\/hashkv|watch|election\/(leader|observe)|(kv\/)?lease\/(timetolive|leases))$/,
  // Synod has no users, roles or members of etcd, and no maintenance.
  /^POST \/v3\/(auth|cluster|maintenance)\//,
];

/** Routes that can write, but not with any request of this test. */
const notShown = [
  // A JWT decides, and no API token.
  /^POST \/(tokens\/exchange|v1\/acl\/(login|logout))$/,
  // These repair or initialize the objects of a namespace, and leave its records as they are.
  /^POST \/(doctor\/reload|restore\/acceptors)$/,
];

const ofLease = { body: '{"ID":7}' };

const completions: Readonly<Record<string, Partial<Attempt>>> = {
  "GET /pipeline": { writes: true, message: { requests: [{ id: 1, put: { key: "a", value: "1" } }] } },
  "DELETE /namespaces/{name}": { url: `/namespaces/${ownNamespace}?confirm=${ownNamespace}` },
  "POST /v3/lease/revoke": ofLease,
  "POST /v3/kv/lease/revoke": ofLease,
  "POST /v3/lease/keepalive": ofLease,
  "POST /v3/kv/compaction": { body: '{"revision":2}' },
  "PUT /v1/session/destroy/": { before: [session] },
  "PUT /v1/session/renew/": { before: [session] },
  "PUT /v1/agent/maintenance": { url: "/agent/host/v1/agent/maintenance?enable=true" },
  "PUT /v1/agent/service/maintenance/": { url: "/v1/agent/service/maintenance/web?enable=true" },
};

function complete(one: Case): Attempt {
  const { api, method, title, permission, changesNothing = false } = one;
  const writesByGet = api === "consul" && JSON.stringify(permission).includes(":write");
  const isExcepted = changesNothing || [...notWriting, ...notShown].some((route) => route.test(title));
  const writes = (method !== "GET" || writesByGet) && !isExcepted;
  const before = api === "native" || one.before.length > 0 ? one.before : compatData;
  return { ...one, writes, before, ...completions[title] };
}

const never = Number.MAX_SAFE_INTEGER;
const withKey = (sample: Sample): Sample => ({ ...sample, headers: { ...sample.headers, "idempotency-key": "k" } });

/** The library's cancellations of a write need no permission, and store a result under their idempotency key (G6). */
const cancellations: readonly Attempt[] = [
  { method: "DELETE", url: "/kv/-", headers: { "if-match": `"${never}"` }, status: 412 },
  {
    ...json("POST", "/txn", {}),
    body: `{"if":[{"key":"-","version":{"equal":${never}}}],"then":[{"delete":{"key":"-"}}]}`,
  },
].map((sample) => ({
  ...withKey(sample),
  ...{
    title: `a cancellation by ${sample.method} ${sample.url}`,
    api: "native",
    permission: "any-rule",
    before: [],
    writes: true,
  },
}));

export const attempts: readonly Attempt[] = [...cases.map(complete), ...cancellations];
