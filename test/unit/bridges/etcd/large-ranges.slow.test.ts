/** The bridge, the gateway and a real store, with ranges of more keys than one read may examine. */
import { beforeEach, expect, it, onTestFinished } from "vitest";
import { decode, encode } from "../../../../src/bridges/etcd/codec.ts";
import { RpcError } from "../../../../src/bridges/etcd/errors.ts";
import type { RangeRequest, RangeResponse } from "../../../../src/bridges/etcd/messages.ts";
import { Ranges } from "../../../../src/bridges/etcd/ranges.ts";
import { answer } from "../../../../src/replica/reads/query.ts";
import { allOf, rangeStart } from "../../../../src/store/engine/keys/ranges.ts";
import { userRange } from "../../../../src/store/shared/key-space.ts";
import { instant } from "../../../../src/support/brand.ts";
import { decodeClientRequest, encodeClientRequest, withReadHints } from "../../../../src/wire/client-codec.ts";
import { lower } from "../../../support/lower-limits.ts";
import { Gateway, rule, type Client } from "../../../support/gateway/permissions.ts";
import { put, remove } from "../../../support/store/driver.ts";
import { limit } from "./bridged.ts";

const caller = { token: "token", needsLeader: false, signal: new AbortController().signal };
const name = (at: number): string => `k/${String(at).padStart(2, "0")}`;
const span = (from: number, to: number) => ({ key: btoa(name(from)), range_end: btoa(name(to)) });
const all = span(0, 99);
const small = { rangeKeys: 12, rangePartKeys: 10, transactionKeys: 10, pageKeys: 3, entriesEncodedAtOnce: 4 };

let gateway: Gateway;
let client: Client;
let requests: number;
let afterRequest: (response: RangeResponse) => void;

/** Of the keys 0 to 64, those from 20 to 44 and from 50 on are deleted. Key n is created at revision n + 2, and key 47 changes at 67. */
beforeEach(() => {
  gateway = new Gateway();
  [client, requests, afterRequest] = [gateway.root, 0, () => undefined];
  for (let at = 0; at < 65; at += 1) gateway.store.do(put(name(at), String((at * 7) % 11)));
  gateway.store.do(put(name(47), "again"));
  for (let at = 20; at < 65; at += 1) if (at < 45 || at >= 50) gateway.store.do(remove(name(at)));
});

const ranges = new Ranges({
  async call<T>(path: string, request: object): Promise<T> {
    const { status, json } = await client.send(`POST /v3/${path}`, request);
    requests += 1;
    afterRequest(json);
    if (status !== 200) throw new RpcError(Number(json["code"]), String(json["error"]));
    return json as T;
  },
});

const read = async (request: RangeRequest): Promise<RangeResponse> =>
  decode("RangeResponse", encode("RangeResponse", await ranges.range(request, caller)));

function lowerLimits(): void {
  onTestFinished(lower(small));
  limit({ pageBytes: 400 });
}

it.each<RangeRequest>([
  {},
  { range_end: btoa("\0"), keys_only: true },
  { count_only: true },
  { count_only: true, sort_order: "DESCEND" },
  ...["1", "8", "10", "11", "20", "24", "25", "26", "9223372036854775807"].map((most) => ({ limit: most })),
  span(20, 45),
  { ...span(20, 46), limit: "1" },
  { ...span(0, 46), limit: "20" },
  { revision: "60", limit: "55" },
  { min_mod_revision: "67" },
  { max_create_revision: "4", limit: "3" },
  { min_create_revision: "21", limit: "1" },
  { max_mod_revision: "-1" },
  { sort_order: "DESCEND" },
  { sort_order: "DESCEND", sort_target: "MOD", limit: "2" },
  { sort_order: "ASCEND", sort_target: "VALUE", keys_only: true },
  { sort_target: "VALUE", limit: "3" },
  { sort_target: "VALUE", limit: "22" },
])("[I4] a range of several parts with %j equals one that is read at once", async (fields) => {
  const request = { ...all, ...fields };
  const transaction = { success: [{ request_range: request }, { request_range: span(0, 30) }] };
  const expected = await client.must("POST /v3/kv/range", request);
  const expectedTxn = await client.must("POST /v3/kv/txn", transaction);
  lowerLimits();
  expect((await client.send("POST /v3/kv/range", request)).json["error"]).toBe("etcdserver: request is too large");
  expect(await read(request)).toEqual(expected);
  expect(decode("TxnResponse", encode("TxnResponse", await ranges.transaction(transaction, caller)))).toEqual(
    expectedTxn,
  );
});

it("[I4] all parts are read at one revision", async () => {
  const expected = await read(all);
  lowerLimits();
  afterRequest = () => void gateway.store.do(put(name(98 - requests), "later"));
  expect(await read(all)).toEqual(expected);
});

function compactAfter(request: number): void {
  afterRequest = () => {
    if (requests !== request) return;
    gateway.store.do(remove(name(0)));
    gateway.store.do(put(name(60), "later"));
    gateway.store.do({ type: "compact", revision: gateway.store.driver.store.revision });
  };
}

it.each([1, 2, 3, 4, 5, 6])("[I4] starts again after a compaction that follows part %i", async (part) => {
  const request = { ...all, limit: "2" };
  const restore = lower(small);
  compactAfter(part);
  const found = await read(request).finally(restore);
  expect(found).toEqual(await client.must("POST /v3/kv/range", request));
  expect(found.kvs?.[0]?.key).toBe(btoa(name(1)));
});

it("[I4] a compaction between parts fails a range at a named revision", async () => {
  lowerLimits();
  compactAfter(2);
  await expect(read({ ...all, count_only: true, revision: "60" })).rejects.toThrow("has been compacted");
});

it("[I4] after the limit, each part returns at most one entry", async () => {
  onTestFinished(lower(small));
  const sizes: number[] = [];
  afterRequest = ({ kvs = [] }) => void sizes.push(kvs.length);
  await read({ ...all, limit: "2" });
  expect(sizes).toEqual([2, 1, 0, 0, 1, 0, 0]);
});

it("[I4] a response with several pages of a replica ends at its next_key", async () => {
  const expected = await client.must("POST /v3/kv/range", span(0, 10));
  lowerLimits();
  const found = await client.must("POST /v3/kv/range", { ...all, in_parts: true });
  expect(found).toEqual({ ...expected, next_key: btoa(`${name(9)}\0`) });
});

it("[I4] a replica refuses to sort a part of a range", () => {
  lowerLimits();
  const range = { ...allOf(userRange), limit: 1, sort: { target: "mod", descending: false } } as const;
  const query = { type: "range", range, place: rangeStart, inParts: true } as const;
  expect(answer(gateway.store.driver.store, query, instant(0))).toMatchObject({ why: "too-many-keys" });
});

it("[Z1] next_key lies inside a range that the API token may read", async () => {
  gateway.store.do(put("l/secret", ""));
  const prefix = { key: btoa("k/"), range_end: btoa("k0") };
  const expected = await read(prefix);
  // The last part is full, and the next key is outside the rule.
  onTestFinished(lower({ rangePartKeys: 13 }));
  client = gateway.token(rule("keys", "read", "k/"));
  const ends: string[] = [];
  afterRequest = ({ next_key: next = "" }) => void ends.push(atob(next));
  expect(await read(prefix)).toEqual(expected);
  expect(ends).toEqual([...[12, 25, 38, 51, 64].map((at) => `${name(at)}\0`), ""]);
  const beyond = await client.send("POST /v3/kv/range", { ...prefix, range_end: btoa("m"), in_parts: true });
  expect([beyond.status, beyond.json["next_key"]]).toEqual([403, undefined]);
});

it.each([1, 2, 3, 4])("[L10] a range is whole if replicas ignore the hint in one of %i messages", async (period) => {
  const expected = await read(all);
  onTestFinished(lower({ rangePartKeys: 10, pageKeys: 3 }));
  limit({ pageBytes: 400 });
  const { transport } = gateway.context;
  let calls = 0;
  const call: typeof transport.call = async (port, to, message, timeoutMs) => {
    calls += 1;
    const understood = calls % period === 0 ? message.replace('"inParts"', '"unknown"') : message;
    return transport.call(port, to, understood, timeoutMs);
  };
  gateway.context = { ...gateway.context, transport: { ...transport, call } };
  expect(await read(all)).toEqual(expected);
});

it.each([
  [{ ...all, count_only: true }, 7, 65],
  [{ ...all, limit: "2" }, 7, 65],
  [{ ...span(0, 9), limit: "2" }, 1, 9],
  [{ ...span(0, 9), count_only: true }, 1, 9],
  [{ ...span(0, 9), limit: "2", sort_order: "DESCEND" as const }, 1, 9],
])("[I4] %j needs %i requests, which count each key once", async (request, expected, keys) => {
  lowerLimits();
  const { store } = gateway.store.driver;
  const before = store.examined;
  await read(request);
  expect([requests, store.examined - before]).toEqual([expected, keys]);
});

it("[I4] no page of a replica reaches beyond its part", async () => {
  lowerLimits();
  await read(all);
  const ends = gateway.store.asked.flatMap((one) =>
    one.type === "read" && one.query.type === "range" && one.query.inParts !== true ? [one.query.range.range.end] : [],
  );
  expect(new Set(ends)).toEqual(new Set([9, 19, 49].map((at) => `k${name(at)}\0`)));
});

it("[I4] Synod refuses to sort more than a part for the bridge, also in several pages", async () => {
  lowerLimits();
  const sort = async (fields: object): Promise<number> =>
    (await client.send("POST /v3/kv/range", { sort_order: "DESCEND", in_parts: true, ...fields })).status;
  expect([await sort(all), await sort({ ...all, limit: 1 })]).toEqual([400, 400]);
  expect(gateway.store.asked).toHaveLength(2);
  expect([await sort({ ...span(0, 9), limit: 6 }), await sort({ ...span(0, 9), limit: 7 })]).toEqual([200, 400]);
  expect(await sort({ ...span(0, 9), limit: 7, in_parts: false })).toBe(200);
});

it("[I4] a part that ends with the range has no rest, which the API token might not be allowed to read", async () => {
  lowerLimits();
  client = gateway.token(rule("keys", "read", "k/"));
  const request = { key: all.key, range_end: btoa(`${name(9)}\0`), count_only: true };
  expect([(await read(request)).count, requests]).toEqual(["10", 1]);
  expect((await read(all)).count).toBe("25");
});

it("[L10] a request for a part has its hint in the envelope", () => {
  const query = { type: "range", range: allOf(userRange), place: rangeStart } as const;
  const plain = { type: "read", consistency: { type: "linearizable" }, query } as const;
  const inParts = { ...plain, query: { ...query, inParts: true } } as const;
  const message = encodeClientRequest(inParts);
  expect(message).toBe(encodeClientRequest(plain));
  expect(decodeClientRequest(withReadHints(message, inParts))).toHaveProperty("body", inParts);
});
