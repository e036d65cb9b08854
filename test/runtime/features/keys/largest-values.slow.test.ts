/** The largest value on its way through each API, with real objects. Its bytes are no text, so it travels in base64. */
import { evictDurableObject, runInDurableObject } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { expect, it } from "vitest";
import { lower } from "../../../support/lower-limits.ts";
import { freshNamespace, get, patiently, postJson, put, send } from "../../api.ts";
import { b64, etcd, etcdError, Lines, post } from "../../../e2e/runtime/compat/etcd/client.ts";
import { ClientEnd, upgrade } from "../../sockets.ts";
import { replicaOf, Socket } from "../../watching.ts";

const bytes = new Uint8Array(1.5 * 1024 * 1024).map((_, at) => at % 251);
const value = bytes.toBase64();
const other = `AAAA${value.slice(4)}`;
const key = b64("a");

/** Replaces the two values with their names, so that a failure is readable. */
const named = (json: unknown): unknown =>
  JSON.parse(JSON.stringify(json, (_, one: unknown) => (one === value ? "value" : one === other ? "other" : one)));

const write = async (ns: string, name = "a"): Promise<void> => {
  const written = await patiently(async () => put(`${ns}/kv/${name}`, bytes, { "idempotency-key": name }));
  expect(written.status).toBe(201);
};

it("[L17] /kv stores it without a row of 2 MB, and reads it after an eviction", async () => {
  const ns = freshNamespace();
  await write(ns);
  await evictDurableObject(replicaOf(ns));
  expect(named((await (await get(`${ns}/kv/a`)).bytes()).toBase64())).toBe("value");
  const acceptor = env.ACCEPTOR.get(env.ACCEPTOR.idFromName(`${ns.slice("/ns/".length)}/wnam`));
  const longest = async (object: DurableObjectStub, table: string): Promise<unknown> =>
    runInDurableObject(
      object,
      (_, { storage }) => storage.sql.exec(`SELECT max(length(CAST(value AS BLOB))) AS n FROM ${table}`).one()["n"],
    );
  expect([await longest(acceptor, "votes"), await longest(replicaOf(ns), "batches")]).toEqual([2 ** 20, 2 ** 20]);
});

it("/txn, /batch and a pipeline write it, and a WebSocket delivers it with the previous value", async () => {
  const ns = freshNamespace();
  const putOf = (text: string) => ({ put: { key: "a", value: text, encoding: "base64" } });
  expect((await postJson(`${ns}/batch`, { operations: [putOf(value)] })).status).toBe(200);
  const replacing = { put: { ...putOf(other).put, previous: true } };
  const replaced = await postJson(`${ns}/txn`, { if: [{ key: "a", version: { equal: 0 } }], else: [replacing] });
  expect(named(await replaced.json())).toMatchObject({ results: [{ put: { previous: { value: "value" } } }] });
  const socket = new Socket(await upgrade(`${ns}/watch?place=3&previous=true`));
  expect(await socket.next()).toMatchObject({ type: "ready" });
  expect(named(await socket.events())).toMatchObject({ events: [{ value: "other", previous: { value: "value" } }] });
  socket.socket.close(1000);
  const pipeline = new ClientEnd(await upgrade(`${ns}/pipeline`));
  pipeline.send({ requests: [{ id: 1, ...putOf(value) }] });
  expect(JSON.parse(String(await pipeline.first(() => true)))).toMatchObject({ results: [{ id: 1, version: 3 }] });
  pipeline.socket.close(1000);
});

it("etcd's transactions replace it as Kubernetes does, and a watch has both values", async () => {
  const ns = freshNamespace();
  await etcd(`${ns}/v3/kv/put`, { key, value });
  const replace = async (modRevision: number): Promise<unknown> =>
    named(
      await etcd(`${ns}/v3/kv/txn`, {
        compare: [{ key, target: "MOD", mod_revision: modRevision }],
        success: [{ request_put: { key, value: other, prev_kv: true } }],
        failure: [{ request_range: { key } }],
      }),
    );
  expect(await replace(1)).toMatchObject({ responses: [{ response_range: { kvs: [{ value: "value" }] } }] });
  expect(await replace(2)).toMatchObject({ responses: [{ response_put: { prev_kv: { value: "value" } } }] });
  const watch = await Lines.open(`${ns}/v3/watch`, { create_request: { key, start_revision: 3, prev_kv: true } });
  expect(await watch.result()).toMatchObject({ created: true });
  expect(named(await watch.result())).toMatchObject({
    events: [{ kv: { value: "other" }, prev_kv: { value: "value" } }],
  });
  await watch.close();
});

it("etcd's clients get etcd's errors for larger requests", async () => {
  const ns = freshNamespace();
  const refusalOf = async (extraBytes: number): Promise<unknown> => {
    const compare = [{ key, target: "VALUE", value: b64("x".repeat(extraBytes)) }];
    return etcdError(await post(`${ns}/v3/kv/txn`, { compare, failure: [{ request_put: { key, value } }] }));
  };
  expect(await refusalOf(5000)).toEqual([400, 3, "etcdserver: request is too large"]);
  expect(await refusalOf(600_000)).toEqual([429, 8, "grpc: received message larger than max (2097152)"]);
  // etcd limits only what passes through its log.
  const compare = [{ key, target: "VALUE", value: b64("x".repeat(1_600_000)) }];
  expect((await post(`${ns}/v3/kv/txn`, { compare })).status).toBe(200);
});

it("a range with max_bytes ends early, unless it is sorted otherwise", async () => {
  const ns = freshNamespace();
  for (const name of ["a", "b", "c"]) await put(`${ns}/kv/${name}`, "x".repeat(600_000));
  const page = async (fields: object): Promise<unknown> => {
    const { kvs, more, count } = await etcd(`${ns}/v3/kv/range`, { key, range_end: "AA==", ...fields });
    return [(kvs as readonly unknown[]).length, more, count];
  };
  expect(await page({ max_bytes: 1 })).toEqual([1, true, "3"]);
  expect(await page({ max_bytes: "700000", limit: 10 })).toEqual([2, true, "3"]);
  expect(await page({ max_bytes: 1, key: b64("c") })).toEqual([1, undefined, "1"]);
  expect(await page({ max_bytes: 1, sort_order: "DESCEND" })).toEqual([3, undefined, "3"]);
  const later = { max_bytes: 1, key: b64("a\0"), skip_count: true };
  expect(await page(later)).toEqual([1, true, undefined]);
  expect(await page({ ...later, key: b64("b\0") })).toEqual([1, undefined, undefined]);
  expect(await page({ ...later, skip_count: false })).toEqual([1, true, "2"]);
  expect(await page({ ...later, key: b64("bb") })).toEqual([1, undefined, "1"]);
  expect(await page({ ...later, sort_order: "DESCEND" })).toEqual([2, undefined, "2"]);
  expect(await etcd(`${ns}/v3/kv/range`, { ...later, range_end: "AA==", count_only: true })).toHaveProperty(
    "count",
    "2",
  );
});

it("Consul's transaction writes it, and its listing has it", async () => {
  const ns = freshNamespace();
  const body = JSON.stringify([{ KV: { Verb: "set", Key: "a", Value: value, Flags: 7 } }]);
  expect((await send("PUT", `${ns}/v1/txn`, { body })).status).toBe(200);
  expect(named(await (await get(`${ns}/v1/kv/?recurse`)).json())).toMatchObject([{ Value: "value", Flags: 7 }]);
});

it("[G41] each API refuses a large body that finds no room at the gateway", async () => {
  const ns = freshNamespace();
  const part = "AAAA".repeat(50_000);
  const restore = lower({ largeBodiesBytes: 0 });
  try {
    const own = await put(`${ns}/kv/a`, part);
    expect(await own.json()).toMatchObject({ code: "overloaded", outcome: "not-applied" });
    const refused = await post(`${ns}/v3/kv/put`, { key, value: part });
    expect(await etcdError(refused)).toEqual([429, 8, "etcdserver: too many requests"]);
    const consul = await send("PUT", `${ns}/v1/kv/a`, { body: part });
    expect(consul.status).toBe(429);
    expect([own, refused, consul].map(({ headers }) => headers.get("retry-after"))).toEqual(["1", "1", "1"]);
  } finally {
    restore();
  }
});
