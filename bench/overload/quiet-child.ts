/**
 * The quiet client, in a process of its own. It holds a lock with the default ttl, and puts a key once a second.
 * In Synod, it uses the library and another namespace. In etcd, it renews a lease through the JSON gateway.
 */
import { on } from "node:events";
import { Synod } from "../../src/client/index.ts";
import type { Api } from "../../test/support/measuring/system.ts";
import { eventually } from "../../test/support/processes/gateway.ts";
import { askEtcd, base64 } from "../servers/etcd.ts";
import { callTimeoutMs } from "./crowd.ts";

/** The answer to the message "end". */
export interface Quiet {
  readonly keptLock: boolean;
  /** Each put's start by the machine's clock, and its time. A put that has failed counts with the timeout of a call. */
  readonly puts: readonly { readonly at: number; readonly ms: number }[];
}

interface Client {
  put(): Promise<unknown>;
  /** @returns whether the lock was held all the time. */
  end(): Promise<boolean>;
}

const ttlSeconds = 15;
const { url, language } = JSON.parse(process.argv[2] ?? "") as { readonly url: string; readonly language: Api };

async function synodClient(): Promise<Client> {
  const synod = new Synod(url, { namespace: "quiet" });
  const lock = await synod.lock(crypto.randomUUID(), { ttl: ttlSeconds });
  return {
    put: async () => synod.put("quiet", "value"),
    end: async () => {
      const wasHeld = !lock.signal.aborted;
      synod.close();
      return wasHeld;
    },
  };
}

async function etcdClient(): Promise<Client> {
  // After an overload, etcd refuses writes until it has applied its backlog.
  await eventually("etcd's recovery", async () => askEtcd(url, "kv/put", { key: base64("quiet") }), 120_000);

  let heldUntil = performance.now() + ttlSeconds * 1_000;
  const { ID } = await askEtcd<{ ID: string }>(url, "lease/grant", { TTL: ttlSeconds });
  const renew = async (): Promise<void> => {
    const sentAt = performance.now();
    const { result } = await askEtcd<{ result?: { TTL?: string } }>(url, "lease/keepalive", { ID });
    if (result?.TTL !== undefined && performance.now() < heldUntil)
      heldUntil = Math.max(heldUntil, sentAt + ttlSeconds * 1_000);
  };
  const renewals = setInterval(() => void renew().catch(() => undefined), (ttlSeconds * 1_000) / 3);
  return {
    put: async () => askEtcd(url, "kv/put", { key: base64("quiet"), value: base64("value") }),
    end: async () => {
      clearInterval(renewals);
      return performance.now() < heldUntil;
    },
  };
}

/** @returns a function that ends the client. */
async function begin(): Promise<() => Promise<Quiet>> {
  const client = await (language === "synod" ? synodClient() : etcdClient());
  await client.put();
  const puts: { readonly at: number; ms: number | null }[] = [];
  const put = async (): Promise<void> => {
    const own: (typeof puts)[number] = { at: Date.now(), ms: null };
    puts.push(own);
    own.ms = await client.put().then(
      () => Date.now() - own.at,
      () => callTimeoutMs,
    );
  };
  const timer = setInterval(() => void put(), 1_000);
  return async () => {
    clearInterval(timer);
    // A put that is still open counts with its time so far.
    const times = puts.map(({ at, ms }) => ({ at, ms: ms ?? Date.now() - at }));
    const keptLock = await client.end();
    return { keptLock, puts: times };
  };
}

// The messages alternate: "begin", and "end".
const messages = on(process, "message");
process.send?.("ready");
while (!(await messages.next()).done) {
  const end = await begin();
  process.send?.("begun");
  await messages.next();
  process.send?.(await end());
}
