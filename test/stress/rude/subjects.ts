/**
 * The things that clients wait for. Each subject creates one, gives the real values for the fields of a request, and
 * makes the awaited change happen. The tests `test/stress/rude-subjects.*` fail if a route waits without a subject.
 */
import { valueAt } from "../requests/fields.ts";

export type Values = Readonly<Record<string, unknown>>;

/** Sends a valid request. @returns the JSON of its response, or an empty object. */
export type Call = (method: string, path: string, body?: unknown) => Promise<Values>;

export interface Setting {
  /** Real values, by the names of their fields. */
  readonly values: Values;
  /** The values without which a request would not wait. Each request that has such a field gets it. */
  readonly waits?: Values;
  /** What a WebSocket sends. Default: the body of the request. */
  readonly messages?: readonly string[];
  /** Makes the awaited change. It may be called again. Absent: the client's own messages cause all that it receives. */
  readonly happen?: () => Promise<unknown>;
  /** Deletes what does not expire, so that the data does not grow. */
  readonly clear?: () => Promise<unknown>;
}

export interface Cue {
  readonly call: Call;
  readonly route: string;
  /** A name that no other setting has. */
  readonly name: string;
  /** Whether responses should be larger than a connection's buffers, so that a client that stops reading blocks them. */
  readonly isLarge: boolean;
  /** The longest wait of a request, in seconds. */
  readonly wait: number;
}

interface Subject {
  /** The routes that wait or stream. */
  readonly waiting: RegExp;
  /** Other routes that can use the setting's values. */
  readonly related?: RegExp;
  readonly prepare: (cue: Cue) => Promise<Setting>;
}

/** The seconds after which a lease of a setting ends, in case a scene fails to delete it. */
const ttl = 60;
const base64 = (text: string): string => Buffer.from(text).toString("base64");

/** A Consul query waits while nothing is newer than its index. */
const blocking = (index: number, wait: number): Values => ({ index, wait: `${wait}s` });
const revisionOf = async (call: Call): Promise<number> => Number((await call("GET", "/kv?prefix=none"))["revision"]);

const largePrefix = "large/";

/** Stores 4 MB below `largePrefix`, from revision 2 on. */
export async function storeLargeValues(call: Call): Promise<void> {
  for (let at = 0; at < 8; at += 1) await call("PUT", `/kv/${largePrefix}${at}`, "x".repeat(500_000));
}

async function prepareKey({ call, route, name, isLarge, wait }: Cue): Promise<Setting> {
  const key = isLarge ? `${largePrefix}${name}` : name;
  const put = async (): Promise<Values> => call("PUT", `/kv/${key}`, 1);
  await put();
  const now = await revisionOf(call);
  const [from, revision] = isLarge ? [largePrefix, 2] : [key, now];
  const range = { prefix: from, from, to: `${from}~`, range_end: `${from}~`, rest: from };
  const start = { revision, start_revision: revision, place: String(revision), "Last-Event-ID": String(revision) };
  const values = { key: route.includes("/v3/") ? from : key, events: "put,delete", ...range, ...start };
  const clear = async (): Promise<unknown> => call("DELETE", `/kv/${key}`);

  if (route === "GET /pipeline") {
    const gets = Array.from({ length: 8 }, (_, id) => ({ id, get: { key: isLarge ? `${largePrefix}${id}` : key } }));
    const frames = [gets, [{ id: 8, put: { key, value: "a" } }]];
    return { values, clear, messages: frames.map((requests) => JSON.stringify({ requests })) };
  }
  return {
    values,
    waits: { ...blocking(now, wait), ...(isLarge && { recurse: "" }) },
    ...(route === "GET /watch" && { messages: ["ping", '{"type":"progress"}'] }),
    // The example of etcd's watch ignores puts.
    happen: route.includes("/v3/") ? async () => clear().then(put) : put,
    clear,
  };
}

async function prepareLock({ call, route, name, wait }: Cue): Promise<Setting> {
  const isLock = route.includes("/locks/");
  const path = `/${isLock ? "locks" : "elections"}/${name}`;
  const { token } = await call("POST", path, { ttl, ...(!isLock && { value: "a" }) });
  const release = async (): Promise<unknown> => call("DELETE", `${path}/${String(token)}`);
  return { values: { name, token, ttl: wait, value: base64("a") }, waits: { wait }, happen: release, clear: release };
}

async function prepareEtcdLock({ call, route, name }: Cue): Promise<Setting> {
  const [holder, waiter] = await Promise.all([0, 1].map(async () => call("POST", "/v3/lease/grant", { TTL: ttl })));
  const request = { name: base64(name), lease: holder?.["ID"] };
  const { leader } = await call("POST", "/v3/election/campaign", request);
  const revoke = async (lease?: Values): Promise<unknown> => call("POST", "/v3/lease/revoke", { ID: lease?.["ID"] });
  const proclaim = async (): Promise<unknown> => call("POST", "/v3/election/proclaim", { leader, value: base64("b") });
  return {
    values: { name, lease: waiter?.["ID"] },
    happen: route.endsWith("observe") ? proclaim : async () => revoke(holder),
    clear: async () => Promise.all([revoke(holder), revoke(waiter)]),
  };
}

async function prepareQueue({ call, route, name, wait }: Cue): Promise<Setting> {
  const enqueue = async (): Promise<Values> => call("POST", `/queues/${name}/jobs`, { data: 1 });
  const clear = async (): Promise<unknown> => call("DELETE", `/queues/${name}`);
  const { id } = await enqueue();
  // The claim empties the queue, so that the next one waits.
  const token = valueAt(await call("POST", `/queues/${name}/claims`, {}), ["jobs", 0, "token"]);
  const finish = async (): Promise<unknown> => call("POST", "/attempts", { attempts: [{ id, token, done: 1 }] });
  return {
    values: { queue: name, id, token },
    waits: { wait, claim: { queue: name, wait } },
    happen: route.includes(" /jobs/") ? finish : enqueue,
    clear,
  };
}

async function prepareRun({ call, wait }: Cue): Promise<Setting> {
  await call("PUT", "/workflows/review", { steps: { encode: { event: "approved" } } });
  const { id } = await call("POST", "/workflows/review/runs", {});
  const happen = async (): Promise<unknown> => call("POST", `/runs/${String(id)}/events/approved`, {});
  return { values: { id, workflow: "review" }, waits: { wait }, happen, clear: happen };
}

async function prepareService({ call, route, name, wait }: Cue): Promise<Setting> {
  let version = 0;
  const register = async (): Promise<unknown> => {
    version += 1;
    // No program runs the command. It makes the instance appear in the list of the node's checks.
    const command = { kind: "command", id: "disk", args: ["true", String(version)], interval: ttl, status: "passing" };
    const checks = [{ kind: "plain", id: "ready", status: "passing" }, command];
    return call("PUT", `/services/${name}/${name}`, {
      address: "127.0.0.1",
      port: 1,
      tags: ["a", `v${version}`],
      checks,
    });
  };
  await register();
  const [index, path] = [await revisionOf(call), `/v1/agent/service/${name}`];
  const hash = route.includes("/v1/agent/service/") ? (await call("GET", path))["ContentHash"] : undefined;
  const rest = /node(-services)?\//.test(route) ? "synod" : route.includes("/state/") ? "any" : name;
  return {
    values: {
      service: name,
      instance: name,
      prefix: name,
      rest,
      near: "weur",
      region: "wnam",
      meta: "a:b",
      "Last-Event-ID": String(index),
    },
    waits: route.includes("/v1/") ? { ...blocking(index, wait), hash } : { index, since: index, wait },
    happen: register,
    clear: async () => call("DELETE", `/services/${name}/${name}`),
  };
}

async function prepareNode({ call, name, wait }: Cue): Promise<Setting> {
  const clear = async (): Promise<unknown> => call("PUT", "/v1/catalog/deregister", { Node: name });
  await call("PUT", "/v1/catalog/register", { Node: name, Address: "127.0.0.1" });
  return { values: {}, waits: blocking(await revisionOf(call), wait), happen: clear, clear };
}

async function prepareSession({ call, route, wait }: Cue): Promise<Setting> {
  const { ID } = await call("PUT", "/v1/session/create", { TTL: `${ttl}s` });
  const destroy = async (): Promise<unknown> => call("PUT", `/v1/session/destroy/${String(ID)}`);
  const rest = route.includes("/node/") ? "synod" : ID;
  return { values: { rest }, waits: blocking(await revisionOf(call), wait), happen: destroy, clear: destroy };
}

async function prepareEvent({ call, wait }: Cue): Promise<Setting> {
  const happen = async (): Promise<unknown> => call("PUT", "/v1/event/fire/a", 1);
  await happen();
  return { values: {}, waits: blocking(await revisionOf(call), wait), happen };
}

async function prepareLease({ call }: Cue): Promise<Setting> {
  const { id } = await call("POST", "/leases", { ttl });
  return { values: { id, ID: id }, clear: async () => call("DELETE", `/leases/${String(id)}`) };
}

const subjects: readonly Subject[] = [
  {
    waiting: /^GET \/(watch|pipeline|v1\/kv\/)|\/v3\/watch/,
    related: /^GET \/(kv|backup$)|\/v3\/kv\/range/,
    prepare: prepareKey,
  },
  {
    waiting: /^POST \/(locks|elections)\/{name}$|}\/observe/,
    related: / \/(locks|elections)\//,
    prepare: prepareLock,
  },
  { waiting: /\/v3\/(lock\/lock|election\/(campaign|observe))/, prepare: prepareEtcdLock },
  { waiting: /\/claims|\/attempts|^GET \/jobs\//, related: / \/(queues|jobs)\//, prepare: prepareQueue },
  { waiting: /^GET \/runs\/{id}$/, related: /\/runs/, prepare: prepareRun },
  { waiting: /\/catalog\/nodes/, prepare: prepareNode },
  {
    waiting: /^GET \/(services\/({service}$|.*events)|nodes\/|v1\/(catalog\/(?!data)|health|agent\/service\/{))/,
    related: /^GET \/services|\/services\/.*\/(maintenance|checks)/,
    prepare: prepareService,
  },
  { waiting: /^GET \/v1\/session\//, related: /\/v1\/session\/(renew|destroy)/, prepare: prepareSession },
  { waiting: /^GET \/v1\/event\/list/, prepare: prepareEvent },
  { waiting: /\/v3\/lease\/keepalive/, related: / \/leases\/|\/lease\/(revoke|timetolive)/, prepare: prepareLease },
  {
    waiting: /^GET \/decisions\//,
    related: /^PUT \/decisions\//,
    prepare: async ({ call, name, wait }) => ({
      values: { id: name },
      waits: { wait },
      happen: async () => call("PUT", `/decisions/${name}`, 1),
    }),
  },
  {
    waiting: /^GET \/time$/,
    prepare: async () => ({
      values: { t1: "1", region: "weur", nonce: "a", previous: "a".repeat(64) },
      messages: ['{"t1":"1"}', '{"t1":"2"}'],
    }),
  },
];

export const waitsOrStreams = (route: string): boolean => subjects.some(({ waiting }) => waiting.test(route));

/** A route without a subject gets the values of its example. */
export async function prepare(cue: Cue): Promise<Setting> {
  const subject =
    subjects.find(({ waiting }) => waiting.test(cue.route)) ?? subjects.find(({ related }) => related?.test(cue.route));
  return subject === undefined ? { values: {} } : subject.prepare(cue);
}
