/** The same operations with each client library, by its own means and with its default options. */
import Consul from "consul";
import { Etcd3 } from "etcd3";
import { Redis } from "ioredis";
import Redlock from "redlock";
import { Synod } from "../../../../src/client/index.ts";

export interface Holding {
  /** Absent if the library's lock has none. */
  readonly signal?: { readonly aborted: boolean };
  /** A write through the lock, if the library offers one. */
  readonly put?: (key: string, value: string) => Promise<unknown>;
}

export interface Client {
  get(key: string): Promise<string | null>;
  put(key: string, value: string): Promise<unknown>;
  /** Writes if the key does not exist. @returns whether it did. */
  create(key: string, value: string): Promise<boolean>;
  watch(key: string, hear: (value: string) => void): Promise<unknown>;
  /** Rejects if another client holds the lock. */
  hold(name: string, work: (holding: Holding) => Promise<void>): Promise<void>;
  close(): void;
}

/** In seconds: Consul's minimum. */
const ttl = 10;
const ignore = (): void => undefined;

export function synodClient(port: number): Client {
  const synod = new Synod(`http://127.0.0.1:${port}`);
  return {
    get: async (key) => (await synod.get(key))?.text() ?? null,
    put: async (key, value) => synod.put(key, value),
    create: async (key, value) => (await synod.put(key, value, { if: "absent", orElse: "null" })) !== null,
    async watch(key, hear) {
      for await (const change of synod.watch({ key })) if (change.type === "put") hear(change.entry.text());
    },
    async hold(name, work) {
      await using lock = await synod.lock(name, { ttl });
      await work(lock);
    },
    close: () => synod.close(),
  };
}

export function etcdClient(port: number): Client {
  const etcd = new Etcd3({ hosts: `127.0.0.1:${port}` });
  return {
    get: async (key) => etcd.get(key).string(),
    put: async (key, value) => etcd.put(key).value(value),
    create: async (key, value) =>
      (await etcd.if(key, "Create", "==", 0).then(etcd.put(key).value(value)).commit()).succeeded,
    watch: async (key, hear) =>
      (await etcd.watch().key(key).create()).on("put", ({ value }) => hear(String(value))).on("error", ignore),
    hold: async (name, work) =>
      etcd
        .lock(name)
        .ttl(ttl)
        .do(async () => work({})),
    close: () => etcd.close(),
  };
}

export function consulClient(port: number): Client {
  const consul = new Consul({ host: "127.0.0.1", port });
  let watch: ReturnType<Consul["watch"]> | undefined;
  return {
    get: async (key) => (await consul.kv.get(key))?.Value ?? null,
    put: async (key, value) => consul.kv.set(key, value),
    create: async (key, value) => consul.kv.set({ key, value, cas: 0 }),
    async watch(key, hear) {
      watch = consul.watch({ method: consul.kv.get.bind(consul.kv), options: { key } });
      watch.on("change", (pair?: { readonly Value: string }) => hear(pair?.Value ?? "")).on("error", ignore);
    },
    // The library has sessions, but no lock and no renewal.
    async hold(name, work) {
      const { ID: id } = await consul.session.create({ ttl: `${ttl}s` });
      if (!(await consul.kv.set({ key: name, value: "", acquire: id }))) throw new Error("the lock is held");
      await work({});
      await consul.session.destroy(id);
    },
    close: () => watch?.end(),
  };
}

/** Redis has no watch. The writer also publishes each value, and the reader subscribes. */
export function redisClient(port: number): Client {
  const redis = new Redis(port, "127.0.0.1").on("error", ignore);
  return {
    get: async (key) => redis.get(key),
    put: async (key, value) => redis.multi().set(key, value).publish(key, value).exec(),
    create: async (key, value) => (await redis.set(key, value, "NX")) === "OK",
    watch: async (key, hear) => redis.on("message", (_, value) => hear(value)).subscribe(key),
    hold: async (name, work) => new Redlock([redis]).using([name], ttl * 1000, async (signal) => work({ signal })),
    close: () => redis.disconnect(),
  };
}
