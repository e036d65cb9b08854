/** The calls of `npm run bench -- outage`, through Synod's library and through etcd's JSON gateway. */
import { randomUUID } from "node:crypto";
import { EventEmitter, once } from "node:events";
import { request, type IncomingMessage } from "node:http";
import { createInterface } from "node:readline";
import type { Synod } from "../../src/client/index.ts";
import { createIfAbsent } from "../http/loads.ts";
import { askEtcd, base64 } from "../servers/etcd.ts";

export const callTitles = {
  decision: "decision",
  put: "put",
  get: "get",
  lock: "lock and release",
  limit: "rate limit",
  watch: "watch event",
  job: "start of a job",
  lookup: "lookup",
  time: "time",
} as const;

export type CallName = keyof typeof callTitles;

/** Makes one call, and fails unless its result is right. */
export type Call = () => Promise<unknown>;

/** Prepares what a caller needs. @param name is used by no other caller. @param closed aborts when the caller has ended. */
type Open<Client> = (client: Client, name: string, closed: AbortSignal) => Promise<Call>;

/** etcd holds a request for 7 s if it has forwarded it to a leader that hangs. So its callers give up earlier. */
export const etcdPatienceMs = 500;

function check(isRight: boolean): void {
  if (!isRight) throw new Error("a call has returned a wrong result");
}

/** A call that sends a new id, and ends when `arrivals` emits that id. */
const untilArrival =
  (arrivals: EventEmitter, closed: AbortSignal, send: (id: string) => Promise<unknown>): Call =>
  async () => {
    const id = randomUUID();
    // Each try that fails leaves its listeners behind.
    arrivals.setMaxListeners(0);
    const arrived = once(arrivals, id, { signal: AbortSignal.any([closed]) });
    await Promise.race([arrived, send(id).then(async () => arrived)]);
  };

export const synodCalls: Readonly<Record<CallName, Open<Synod>>> = {
  decision: async (synod) => async () => check((await synod.decide(randomUUID(), "value")).text() === "value"),
  put: async (synod, name) => async () => synod.put(name, "value"),
  async get(synod, name) {
    await synod.put(name, "value");
    return async () => check((await synod.get(name))?.text() === "value");
  },
  lock: async (synod) => async () => {
    // The name is new, because a lock stays held for a while if its release fails.
    if (!(await (await synod.lock(randomUUID())).release())) throw new Error("a release was not confirmed");
  },
  limit: async (synod, name) => async () => check((await synod.limit(name, { limit: 1e6, per: 60 })).allowed),
  async watch(synod, name, closed) {
    const [arrivals, watch] = [new EventEmitter(), synod.watch({ key: name })];
    const follow = async (): Promise<void> => {
      for await (const change of watch) if (change.type === "put") arrivals.emit(change.entry.text());
    };
    follow().catch((error: unknown) => closed.aborted || arrivals.emit("error", error));
    await watch.ready;
    return untilArrival(arrivals, closed, async (id) => synod.put(name, id));
  },
  async job(synod, name, closed) {
    const arrivals = new EventEmitter();
    synod.work<string>(name, { sigterm: false }, (job) => void arrivals.emit(job.data));
    return untilArrival(arrivals, closed, async (id) => synod.enqueue(name, id));
  },
  async lookup(synod, name) {
    await synod.register(name, { instance: name, address: "127.0.0.1", port: 80, ttl: 120 });
    // A new object has no cache, which would hide the server's delay.
    return async () => check((await synod.service(name).instances()).length === 1);
  },
  time: async (synod) => async () => synod.now(),
};

const etcdPut = async (url: string, key: string, value: string, timeoutMs?: number): Promise<unknown> =>
  askEtcd(url, "kv/put", { key: base64(key), value: base64(value) }, timeoutMs);

/** The client is the URL of a member. */
export const etcdCalls: Readonly<Partial<Record<CallName, Open<string>>>> = {
  decision: async (url) => async () =>
    askEtcd(url, "kv/txn", createIfAbsent(base64(randomUUID()), "value"), etcdPatienceMs),
  put: async (url, name) => async () => etcdPut(url, name, "value", etcdPatienceMs),
  async get(url, name) {
    await etcdPut(url, name, "value");
    const read = async () => askEtcd<{ count?: string }>(url, "kv/range", { key: base64(name) }, etcdPatienceMs);
    return async () => check((await read()).count === "1");
  },
  async lock(url, name) {
    // All locks of a caller share one lease, as in a session of etcd's Go client.
    const { ID: lease } = await askEtcd<{ ID: string }>(url, "lease/grant", { TTL: 3600 });
    return async () => {
      const { key } = await askEtcd<{ key: string }>(url, "lock/lock", { name: base64(name), lease }, etcdPatienceMs);
      await askEtcd(url, "lock/unlock", { key }, etcdPatienceMs);
    };
  },
  async watch(url, name, closed) {
    const arrivals = new EventEmitter();
    const fail = (error: Error): unknown => closed.aborted || arrivals.emit("error", error);
    const stream = request(`${url}/v3/watch`, { method: "POST", signal: closed }).on("error", fail);
    stream.end(JSON.stringify({ create_request: { key: base64(name) } }));
    const [input] = (await once(stream, "response")) as [IncomingMessage];
    const lines = createInterface({ input }).on("error", fail);
    lines.on("line", (line) => {
      for (const [, value = ""] of line.matchAll(/"value":"([^"]+)"/g)) arrivals.emit(atob(value));
    });
    return untilArrival(arrivals, closed, async (id) => etcdPut(url, name, id, etcdPatienceMs));
  },
};
