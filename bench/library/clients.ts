/** The calls of each measured library, with the library's default options. Runs in `caller.ts`. */
import { createRequire } from "node:module";
import { pathToFileURL } from "node:url";
import type * as Library from "../../src/client/index.ts";
import { keyCount, keyOf, valueOf } from "../http/loads.ts";
import type { BullMq } from "../jobs/bullmq.ts";
import { data } from "../jobs/contender.ts";
import { times } from "../run.ts";

export type LibraryLoad = "decisions" | "puts" | "linearizable" | "locks" | "add" | "limit" | "reserve" | "enqueue";

/** A library and its server. `module` is the path from which the library is loaded. */
export type Target =
  | { readonly type: "synod"; readonly module: string; readonly url: string }
  | { readonly type: "etcd3"; readonly url: string }
  | { readonly type: "bullmq"; readonly module: string; readonly port: number };

export interface Client {
  /** Makes one call. A get fails unless it returns the value that `prepare` has written. */
  call(index: number): Promise<unknown>;
  /** The writes that the server has applied: decisions, versions of keys, or waiting jobs. Absent for gets and locks. */
  applied?(calls: number): Promise<number>;
}

/** Half of the jobs that may wait in one of Synod's queues. */
const jobsPerQueue = 500_000;

const keys = times(keyCount, keyOf);
const keyAt = (index: number): string => keys[index % keyCount] ?? "";
const sum = (values: readonly number[]): number => values.reduce((left, right) => left + right, 0);

/** @param name the prefix of the written keys, or the name of the queue. No other client may use it. */
export async function openClient(target: Target, load: LibraryLoad, name: string): Promise<Client> {
  if (target.type === "etcd3") return etcd3Client(target.url, load, name);
  if (target.type === "bullmq") return bullMqClient(target.module, target.port, name);
  const { Synod } = (await import(pathToFileURL(target.module).href)) as typeof Library;
  return synodClient(new Synod(target.url), load, name);
}

function synodClient(synod: Library.Synod, load: LibraryLoad, name: string): Client {
  if (load === "linearizable") return reader(async (key) => (await synod.get(key))?.text());
  if (load === "decisions") {
    const applied = async (): Promise<number> => {
      let count = 0;
      for await (const _ of synod.decisions({ prefix: `${name}/` })) count += 1;
      return count;
    };
    return { ...proposer(name, async (id, value) => (await synod.decide(id, value)).yours), applied };
  }
  if (load === "locks") {
    return locker(name, async (lock) => {
      if (!(await (await synod.lock(lock)).release())) throw new Error("a release was not confirmed");
    });
  }
  if (load === "puts") {
    return {
      call: async (index) => synod.put(`${name}/${keyAt(index)}`, valueOf(keyAt(index))),
      applied: async () => sum((await synod.list(`${name}/`)).entries.map(({ version }) => version)),
    };
  }
  if (load === "add") {
    return {
      call: async () => synod.add(name, 1),
      applied: async () => (await synod.get(name))?.version ?? 0,
    };
  }
  if (load === "limit" || load === "reserve") {
    const rule = { limit: 1e9, per: 3600 };
    const options = { ...rule, reserve: load === "limit" ? undefined : 100 };
    const call = async (): Promise<void> => {
      if (!(await synod.limit(name, options)).allowed) throw new Error("a call within the limit was refused");
    };
    const taken = async (): Promise<number> => rule.limit - (await synod.peekLimit(name, rule)).remaining;
    // A reserve takes more permits than its callers use.
    return { call, applied: async (calls) => Math.min(await taken(), load === "limit" ? Infinity : calls) };
  }
  const waitingIn = async (at: number): Promise<number> => (await synod.queue(`${name}-${at}`).get()).jobs.waiting;
  return {
    call: async (index) => synod.enqueue(`${name}-${Math.floor(index / jobsPerQueue)}`, data),
    applied: async (calls) => sum(await Promise.all(times(Math.ceil(calls / jobsPerQueue), waitingIn))),
  };
}

async function etcd3Client(url: string, load: LibraryLoad, name: string): Promise<Client> {
  const { Etcd3 } = await import("etcd3");
  const etcd = new Etcd3({ hosts: url });
  if (load === "linearizable") return reader(async (key) => etcd.get(key).string());
  if (load === "locks") return locker(name, async (lock) => (await etcd.lock(lock).acquire()).release());
  if (load === "decisions") {
    const create = async (key: string, value: string): Promise<boolean> =>
      (await etcd.if(key, "Create", "==", 0).then(etcd.put(key).value(value)).else(etcd.get(key)).commit()).succeeded;
    return { ...proposer(name, create), applied: async () => etcd.getAll().prefix(`${name}/`).count() };
  }
  return {
    call: async (index) =>
      etcd
        .put(`${name}/${keyAt(index)}`)
        .value(valueOf(keyAt(index)))
        .exec(),
    applied: async () => sum((await etcd.getAll().prefix(`${name}/`).exec()).kvs.map(({ version }) => Number(version))),
  };
}

function bullMqClient(module: string, port: number, name: string): Client {
  const { Queue } = createRequire(import.meta.url)(module) as BullMq;
  const queue = new Queue(name, { connection: { host: "127.0.0.1", port } });
  return { call: async () => queue.add("job", data), applied: async () => queue.getJobCountByTypes("waiting") };
}

/** Proposes a value for a new id in each call. @param propose returns whether its value was chosen. */
const proposer = (name: string, propose: (id: string, value: string) => Promise<boolean>): Client => ({
  async call(index) {
    if (!(await propose(`${name}/${index}`, valueOf(keyAt(index)))))
      throw new Error("a proposal without a rival has lost");
  },
});

/** Takes and releases a lock in each call. The names are used in turn, and never by two callers at once. */
function locker(name: string, takeAndRelease: (lock: string) => Promise<void>): Client {
  const free = [...keys];
  return {
    async call(index) {
      const lock = free.shift() ?? String(index);
      await takeAndRelease(`${name}-${lock}`);
      free.push(lock);
    },
  };
}

const reader = (get: (key: string) => Promise<string | null | undefined>): Client => ({
  async call(index) {
    const key = keyAt(index);
    if ((await get(key)) !== valueOf(key)) throw new Error(`a get of ${key} has returned a wrong value`);
  },
});
