/** Consul's sessions and locks on a real store: which session holds a key after each request, and what index it has. */
import { describe, expect, it } from "vitest";
import { Call, type Endpoints, type Method } from "../../../../../workers/compat/consul/call.ts";
import { kvEndpoints } from "../../../../../workers/compat/consul/kv/kv.ts";
import { sessionEndpoints } from "../../../../../workers/compat/consul/kv/session.ts";
import { txnEndpoints } from "../../../../../workers/compat/consul/kv/txn.ts";
import { compact, revoke } from "../../../../support/store/driver.ts";
import { OneStore } from "../../../../support/gateway/one-store.ts";

const endpoints: Endpoints = { ...kvEndpoints, ...sessionEndpoints, ...txnEndpoints };

async function ask(store: Pick<OneStore, "context">, method: Method, path: string, body?: unknown): Promise<unknown> {
  const name = Object.keys(endpoints).find((one) => path.startsWith(one)) ?? "";
  const sent = body === undefined ? {} : { body: typeof body === "string" ? body : JSON.stringify(body) };
  const request = new Request(`http://synod.test/v1/${path}`, { method, ...sent });
  const [rest = ""] = path.slice(name.length).split("?");
  const handler = endpoints[name]?.[method];
  if (handler === undefined) throw new Error(`${method} ${path}`);
  return (await handler(new Call(store.context, request, rest))).json();
}

async function newSession(store: OneStore, more: object = {}): Promise<string> {
  return ((await ask(store, "PUT", "session/create", more)) as { readonly ID: string }).ID;
}

interface Shown {
  readonly Session?: string;
  readonly ModifyIndex: number;
}
const pairAt = async (store: OneStore, key: string): Promise<Shown> =>
  ((await ask(store, "GET", `kv/${key}`)) as readonly [Shown])[0];

const kv = (Verb: string, Key: string, Session?: string) => ({ KV: { Verb, Key, Session, Value: btoa("v") } });

it("[U1] only a linearizable read shows that a write changes nothing", async () => {
  const store = new OneStore();
  await ask(store, "PUT", "kv/a", "v");
  expect(await ask(store, "PUT", "kv/a", "v")).toBe(true);
  expect(store.asked.at(-1)).toMatchObject({ type: "read", consistency: { type: "linearizable" } });
});

describe("a transaction that deletes a tree", () => {
  it.each([
    ["its own lock", "one"],
    ["another's lock", "two"],
  ])("and takes %s in it holds the lock", async (_, who) => {
    const store = new OneStore();
    const sessions = { one: await newSession(store), two: await newSession(store) };
    expect(await ask(store, "PUT", `kv/job/leader?acquire=${sessions.one}`, "v")).toBe(true);
    const winner = who === "one" ? sessions.one : sessions.two;
    const other = who === "one" ? sessions.two : sessions.one;
    const told = await ask(store, "PUT", "txn", [kv("delete-tree", "job/"), kv("lock", "job/leader", winner)]);
    expect(told).toMatchObject({ Results: [{ KV: { Session: winner } }] });
    expect(await ask(store, "PUT", `kv/job/leader?acquire=${other}`, "v")).toBe(false);
    expect(await pairAt(store, "job/leader")).toMatchObject({ Session: winner });
    // After the session ends, the lock-delay still blocks other sessions.
    await ask(store, "PUT", `session/destroy/${winner}`);
    expect(await ask(store, "PUT", `kv/job/leader?acquire=${other}`, "v")).toBe(false);
  });
});

describe("a session", () => {
  const writes = (store: OneStore) => store.asked.filter(({ type }) => type === "write");

  it("[U2] is created by one command, with the lease of its lock-delay", async () => {
    const store = new OneStore();
    await newSession(store, { LockDelay: "9s" });
    expect(writes(store)).toHaveLength(1);
    expect(store.driver.store.revision).toBe(2);
  });

  it.each(["0s", "15s"])("[E1] lives on with its lock as long as it is renewed (lock-delay %s)", async (LockDelay) => {
    const store = new OneStore();
    store.endsLeases = true;
    const id = await newSession(store, { TTL: "10s", LockDelay });
    expect(await ask(store, "PUT", `kv/l?acquire=${id}`, "v")).toBe(true);
    for (let renewals = 0; renewals < 10; renewals += 1) {
      await store.pass(9_000);
      expect(await ask(store, "PUT", `session/renew/${id}`)).toMatchObject([{ ID: id }]);
    }
    expect(await pairAt(store, "l")).toMatchObject({ Session: id });
    // Without renewals, the session expires.
    await store.pass(60_000);
    expect(await pairAt(store, "l")).not.toHaveProperty("Session");
  });

  it.each(["0s", "15s"])(
    "is renewed by the log, whatever the nearest replica knows (lock-delay %s)",
    async (LockDelay) => {
      const [store, empty] = [new OneStore(), new OneStore()];
      const id = await newSession(store, { TTL: "10s", LockDelay });
      const call: typeof store.context.transport.call = async (port, to, message, timeoutMs) =>
        (message.includes('"local"') ? empty : store).context.transport.call(port, to, message, timeoutMs);
      const behind = { context: { ...store.context, transport: { ...store.context.transport, call } } };
      expect(await ask(behind, "PUT", `session/renew/${id}`)).toMatchObject([{ ID: id }]);
      expect(empty.asked).toHaveLength(1);
      // The session ends after the read, as if that had been stale.
      store.before = ({ type }) => {
        if (type === "write") store.do(revoke(`session/${id}`));
        return "answered";
      };
      await expect(ask(store, "PUT", `session/renew/${id}`)).rejects.toThrow("not found");
    },
  );

  it.each([
    ["unknown", "after the lock-delay was shortened", "9s"],
    ["not-applied", "before anything was written", "0s"],
  ])("[U1] answers `%s` when its end is refused %s", async (outcome, _, LockDelay) => {
    const store = new OneStore();
    const id = await newSession(store, { LockDelay });
    store.before = (request) =>
      request.type === "write" && request.operation.type === "revoke" ? "refused" : "answered";
    await expect(ask(store, "PUT", `session/destroy/${id}`)).rejects.toMatchObject({ options: { outcome } });
  });
});

it("a released key keeps its index after the release was compacted", async () => {
  const store = new OneStore();
  const [one, two] = [await newSession(store, { LockDelay: "0s" }), await newSession(store, { LockDelay: "0s" })];
  await ask(store, "PUT", `kv/l?acquire=${one}`, "v");
  const held = await pairAt(store, "l");
  await ask(store, "PUT", `session/destroy/${one}`);
  const { ModifyIndex: index } = await pairAt(store, "l");
  expect(index).toBeGreaterThan(held.ModifyIndex);
  // Compaction deletes the row of the release, while other locks are taken and deleted.
  for (let at = 0; at < 100; at += 1) {
    await ask(store, "PUT", `kv/other${at}?acquire=${two}`, "v");
    await ask(store, "DELETE", `kv/other${at}`);
    store.do(compact(store.driver.store.revision));
  }
  expect(await pairAt(store, "l")).toMatchObject({ ModifyIndex: index });
  expect(await ask(store, "PUT", `kv/l?cas=${held.ModifyIndex}`, "w")).toBe(false);
  expect(await ask(store, "PUT", `kv/l?cas=${index}`, "w")).toBe(true);
});

describe("a lock-delay", () => {
  it.each([1, 500, 3000])("of %i ms ends on time", async (ms) => {
    const store = new OneStore();
    store.endsLeases = true;
    const [one, two] = [await newSession(store, { LockDelay: `${ms}ms` }), await newSession(store)];
    expect(await ask(store, "PUT", `kv/leader?acquire=${one}`, "v")).toBe(true);
    await ask(store, "PUT", `session/destroy/${one}`);
    const began = store.now;
    if (ms > 1) expect(await ask(store, "PUT", `kv/leader?acquire=${two}`, "v")).toBe(false);
    while ((await ask(store, "PUT", `kv/leader?acquire=${two}`, "v")) !== true) await store.pass(10);
    expect(store.now - began).toBeGreaterThanOrEqual(ms - 1);
    expect(store.now - began).toBeLessThan(ms + 100);
  });
});
