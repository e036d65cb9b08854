/** How the bridge pages through a store that changes. `test/e2e/etcd-bridge.slow.test.ts` compares orders and filters. */
import { expect, it, vi } from "vitest";
import type { Caller } from "../../../../src/bridges/etcd/calls.ts";
import { decode, encode } from "../../../../src/bridges/etcd/codec.ts";
import { failing, RpcError } from "../../../../src/bridges/etcd/errors.ts";
import type { RangeRequest, RangeResponse, RequestOp, TxnRequest } from "../../../../src/bridges/etcd/messages.ts";
import { onlyReads, Ranges } from "../../../../src/bridges/etcd/ranges.ts";
import { limit } from "./bridged.ts";

const compacted = new RpcError(11, "etcdserver: mvcc: required revision has been compacted");
const all = { key: btoa("a"), range_end: btoa("z") };
const callerWith = (signal: AbortSignal): Caller => ({ token: "token", needsLeader: false, signal });
const caller = callerWith(new AbortController().signal);
const settled = async (): Promise<unknown> => new Promise((resolve) => setImmediate(resolve));

/** Five keys in pages of two. Each request makes a revision, which is the value of all keys. */
function store(before: (request: RangeRequest, count: number) => Promise<unknown> = async () => undefined) {
  const requests: RangeRequest[] = [];
  const ranges = new Ranges({
    async call<T>(_: string, request: RangeRequest): Promise<T> {
      const now = requests.push(request);
      await before(request, now);
      const value = btoa(String(Number(request.revision ?? 0) || now));
      const keys = ["a", "a\0", "b", "c", "d"].filter((key) => key >= atob(request.key ?? ""));
      const kvs = keys.slice(0, Math.min(2, Number(request.limit ?? 0) || 2)).map((key) => ({ key: btoa(key), value }));
      return {
        header: { revision: String(now) },
        kvs,
        more: kvs.length < keys.length,
        count: String(keys.length),
      } as T;
    },
  });
  const read = async (request: RangeRequest, by: Caller = caller): Promise<string> => {
    const response: RangeResponse = decode("RangeResponse", encode("RangeResponse", await ranges.range(request, by)));
    const values = response.kvs?.map(({ value = "" }) => atob(value)).join("");
    return `${values} of ${response.count} at ${response.header?.revision}${response.more === true ? ", more" : ""}`;
  };
  return { requests, read };
}

it.each([
  [{}, "11111 of 5 at 1", 3],
  [{ limit: "2" }, "11 of 5 at 1, more", 1],
  [{ limit: "3" }, "111 of 5 at 1, more", 2],
  [{ limit: "5" }, "11111 of 5 at 1", 3],
  [{ revision: "7" }, "77777 of 5 at 1", 3],
])("[I4] reads all pages of %j at one revision", async (fields, expected, count) => {
  const { read, requests } = store();
  expect(await read({ ...all, ...fields })).toBe(expected);
  expect(requests).toEqual(Array<unknown>(count).fill(expect.objectContaining({ max_bytes: "4194304" })));
  expect(requests.map((one) => one.skip_count)).toEqual([undefined, true, true].slice(0, count));
});

it("[I4] starts again after a compaction, unless the client named the revision, and three times at most", async () => {
  const once = async (_: unknown, count: number): Promise<unknown> => count === 3 && Promise.reject(compacted);
  expect(await store(once).read(all)).toBe("44444 of 5 at 4");
  await expect(store(once).read({ ...all, revision: "1" })).rejects.toBe(compacted);
  const always = store(async (_, count) => count % 2 === 0 && Promise.reject(compacted));
  await expect(always.read(all)).rejects.toThrow("too many requests");
  expect(always.requests).toHaveLength(6);
});

it("[I7] stops reading when the ranges of a transaction together exceed what a client accepts", async () => {
  limit({ responseBytes: 3500 });
  const call = vi.fn<(name: string, request: object) => Promise<never>>(async (name, request) => {
    if (name === "kv/range") return { kvs: [{ value: Buffer.alloc(1000).toString("base64") }] } as never;
    if (!JSON.stringify(request).includes("count_only")) throw failing.messageTooLarge(1, 0);
    return { responses: [{}, { response_txn: { succeeded: true } }] } as never;
  });
  const range = { request_range: all };
  const withNested = async (count: number): Promise<object> =>
    new Ranges({ call }).transaction(
      { failure: [range, { request_txn: { success: Array<RequestOp>(count).fill(range) } }] },
      caller,
    );
  await expect(withNested(100)).rejects.toThrow("trying to send message larger than max (4024 vs. 3500)");
  expect(call).toHaveBeenCalledTimes(2 + 4);
  expect(await withNested(2)).toHaveProperty("responses.1.response_txn.responses.length", 2);
});

it("reads a serializable page linearizably only if its replica is behind", async () => {
  const future = new RpcError(11, "etcdserver: mvcc: required revision is a future revision");
  const { read, requests } = store(async (_, count) => count === 2 && Promise.reject(future));
  expect(await read({ ...all, serializable: true })).toBe("11111 of 5 at 1");
  expect(requests.map(({ serializable }) => serializable)).toEqual([true, true, false, true]);
  await expect(store(async (_, count) => count > 1 && Promise.reject(future)).read(all)).rejects.toBe(future);
});

it("[I7] pages through four ranges at a time, and forgets a cancelled one that waits", async () => {
  const gate = Promise.withResolvers<void>();
  const { read, requests } = store(async ({ key }) => key !== all.key && gate.promise);
  const gone = new AbortController();
  const results = [1, 2, 3, 4, 5, 6].map(async (at) =>
    read(all, at === 5 ? callerWith(gone.signal) : caller).catch(String),
  );
  await settled();
  expect(requests).toHaveLength(6 + 4);
  gone.abort();
  gate.resolve();
  expect((await Promise.all(results)).slice(3)).toEqual([
    "44444 of 5 at 4",
    "RpcError: context canceled",
    expect.stringMatching(/^(\d+)\1{4} of 5 at \1$/),
  ]);
  const before = requests.length;
  await Promise.all([1, 2, 3, 4].map(async () => read(all)));
  expect(requests.length - before).toBe(4 * 3);
});

it("[I7] fails the ranges that wait as soon as one finds Synod unavailable", async () => {
  const gate = Promise.withResolvers<void>();
  const { read, requests } = store(async ({ key }) => key !== all.key && gate.promise);
  const results = Array.from({ length: 20 }, async () => read(all).catch(String));
  await settled();
  gate.reject(failing.timedOut());
  expect(new Set(await Promise.all(results))).toEqual(new Set(["RpcError: etcdserver: request timed out"]));
  expect(requests).toHaveLength(20 + 4);
});

it.each([
  [{}, true],
  [{ success: [{ request_range: {} }], failure: [{ request_txn: { success: [{ request_range: {} }] } }] }, true],
  [{ success: [{ request_put: {} }] }, false],
  [{ failure: [{ request_txn: { failure: [{ request_delete_range: {} }] } }] }, false],
  [{ success: [{ request_range: {}, request_put: {} }] }, false],
  [{ success: [{ request_txn: {}, request_put: {} }] }, false],
])("[I2] knows whether %j only reads", (request, expected) => {
  expect(onlyReads(request as TxnRequest)).toBe(expected);
});
