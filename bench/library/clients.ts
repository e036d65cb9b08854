/** The calls of each measured library, with the library's default options. Runs in `caller.ts`. */
import { randomUUID } from "node:crypto";
import { createRequire } from "node:module";
import { pathToFileURL } from "node:url";
import type * as Library from "../../src/client/index.ts";
import { keyCount, keyOf, putsPerRequest, valueOf } from "../http/loads.ts";
import type { BullMq } from "../jobs/bullmq.ts";
import { data } from "../jobs/contender.ts";
import { times } from "../run.ts";

export type WriteLoad = "decisions" | "random-ids" | "million-ids" | "puts" | "new-keys" | "batch" | "new-batch";
export type LibraryLoad = WriteLoad | "linearizable" | "locks" | "add" | "limit" | "reserve" | "enqueue";

/** A library and its server. `module` is the path from which the library is loaded. */
export type Target =
  | { readonly type: "synod"; readonly module: string; readonly url: string }
  | { readonly type: "etcd3"; readonly url: string }
  | { readonly type: "bullmq"; readonly module: string; readonly port: number };

export interface Client {
  /** Makes one call. A get fails unless it returns the value that `prepare` has written. */
  call(index: number): Promise<unknown>;
  /** Stores what `putsPerRequest` calls would, in less time. */
  preload?(index: number): Promise<unknown>;
  /** The writes that the server has applied: decisions, versions of keys, or waiting jobs. Absent for gets and locks. */
  applied?(calls: number): Promise<number>;
}

/** Half of the jobs that may wait in one of Synod's queues. */
const jobsPerQueue = 500_000;

const keys = times(keyCount, keyOf);
const keyAt = (index: number): string => keys[index % keyCount] ?? "";
const sum = (values: readonly number[]): number => values.reduce((left, right) => left + right, 0);

const isDecision = (load: LibraryLoad): boolean => ["decisions", "random-ids", "million-ids"].includes(load);

/** The key or id of a load's nth write. */
function namesOf(load: LibraryLoad, prefix: string): (index: number) => string {
  if (["random-ids", "million-ids", "new-keys", "new-batch"].includes(load)) return () => `${prefix}/${randomUUID()}`;
  return (index) => `${prefix}/${load === "decisions" ? index : keyAt(index)}`;
}

/** The puts of a load's nth batch. */
const batchOf = <Put>(index: number, put: (index: number) => Put): Put[] =>
  times(putsPerRequest, (at) => put(index * putsPerRequest + at));

/** @param name the prefix of the written keys, or the name of the queue. No other client may use it. */
export async function openClient(target: Target, load: LibraryLoad, name: string): Promise<Client> {
  if (target.type === "etcd3") return etcd3Client(target.url, load, name);
  if (target.type === "bullmq") return bullMqClient(target.module, target.port, name);
  const library = (await import(pathToFileURL(target.module).href)) as typeof Library;
  return synodClient(library, target.url, load, name);
}

function synodClient({ Synod, op }: typeof Library, url: string, load: LibraryLoad, name: string): Client {
  const [synod, nameAt] = [new Synod(url), namesOf(load, name)];
  if (load === "linearizable") return reader(async (key) => (await synod.get(key))?.text());
  if (isDecision(load)) {
    const applied = async (): Promise<number> => {
      let count = 0;
      for await (const _ of synod.decisions({ prefix: `${name}/` })) count += 1;
      return count;
    };
    return { ...proposer(nameAt, async (id, value) => (await synod.decide(id, value)).yours), applied };
  }
  if (load === "locks") {
    return locker(name, async (lock) => {
      if (!(await (await synod.lock(lock)).release())) throw new Error("a release was not confirmed");
    });
  }
  const versions = async (): Promise<number> => {
    let count = 0;
    for await (const { entries } of synod.pages(`${name}/`)) count += sum(entries.map(({ version }) => version));
    return count;
  };
  if (load === "puts" || load === "new-keys")
    return { call: async (index) => synod.put(nameAt(index), valueOf(keyAt(index))), applied: versions };
  if (load === "batch" || load === "new-batch") {
    return {
      call: async (index) => synod.batch(batchOf(index, (at) => op.put(nameAt(at), valueOf(keyAt(at))))),
      applied: async () => (await versions()) / putsPerRequest,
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
  const [etcd, nameAt] = [new Etcd3({ hosts: url }), namesOf(load, name)];
  // The plain call of gRPC is faster than the builders of `etcd3`.
  const put = (at: number) => ({
    request_put: { key: Buffer.from(nameAt(at)), value: Buffer.from(valueOf(keyAt(at))) },
  });
  if (load === "linearizable") return reader(async (key) => etcd.get(key).string());
  if (load === "locks") return locker(name, async (lock) => (await etcd.lock(lock).acquire()).release());
  if (isDecision(load)) {
    const create = async (key: string, value: string): Promise<boolean> =>
      (await etcd.if(key, "Create", "==", 0).then(etcd.put(key).value(value)).else(etcd.get(key)).commit()).succeeded;
    const preload = async (index: number): Promise<unknown> => etcd.kv.txn({ success: batchOf(index, put) });
    return { ...proposer(nameAt, create), preload, applied: async () => etcd.getAll().prefix(`${name}/`).count() };
  }
  // New keys are only counted, because one response could not hold them all.
  const versions = async (): Promise<number> => {
    const all = etcd.getAll().prefix(`${name}/`);
    if (load === "new-keys" || load === "new-batch") return all.count();
    return sum((await all.exec()).kvs.map(({ version }) => Number(version)));
  };
  if (load === "batch" || load === "new-batch") {
    return {
      call: async (index) => etcd.kv.txn({ success: batchOf(index, put) }),
      applied: async () => (await versions()) / putsPerRequest,
    };
  }
  return {
    call: async (index) =>
      etcd
        .put(nameAt(index))
        .value(valueOf(keyAt(index)))
        .exec(),
    applied: versions,
  };
}

function bullMqClient(module: string, port: number, name: string): Client {
  const { Queue } = createRequire(import.meta.url)(module) as BullMq;
  const queue = new Queue(name, { connection: { host: "127.0.0.1", port } });
  return { call: async () => queue.add("job", data), applied: async () => queue.getJobCountByTypes("waiting") };
}

/** Proposes a value for a new id in each call. @param propose returns whether its value was chosen. */
const proposer = (
  idAt: (index: number) => string,
  propose: (id: string, value: string) => Promise<boolean>,
): Client => ({
  async call(index) {
    if (!(await propose(idAt(index), valueOf(keyAt(index))))) throw new Error("a proposal without a rival has lost");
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
