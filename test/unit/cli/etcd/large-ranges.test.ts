/** The bridge, the gateway and a real store, with ranges of more keys than one read may examine. */
import { beforeEach, expect, it, onTestFinished } from "vitest";
import { decode, encode } from "../../../../src/cli/etcd/codec.ts";
import { RpcError } from "../../../../src/cli/etcd/errors.ts";
import type { RangeRequest, RangeResponse } from "../../../../src/cli/etcd/messages.ts";
import { Ranges } from "../../../../src/cli/etcd/ranges.ts";
import { allOf, rangeStart } from "../../../../src/store/keys/ranges.ts";
import { userRange } from "../../../../src/store/key-space.ts";
import { decodeClientRequest, encodeClientRequest, withReadHints } from "../../../../src/wire/client-codec.ts";
import { lower } from "../../../sim/small-pages.ts";
import { Gateway, rule } from "../../access/gateway.ts";
import type { Client } from "../../access/gateway.ts";
import { put, remove } from "../../store/driver.ts";
import { limit } from "./bridged.ts";

const caller = { token: "token", needsLeader: false, signal: new AbortController().signal };
const name = (at: number): string => `k/${String(at).padStart(2, "0")}`;
const span = (from: number, to: number) => ({ key: btoa(name(from)), range_end: btoa(name(to)) });
const all = span(0, 99);
const small = { rangeKeys: 12, rangePartKeys: 10, transactionKeys: 10, pageKeys: 3, entriesEncodedAtOnce: 4 };

let gateway: Gateway;
let client: Client;
let requests: number;
let afterRequest: () => void;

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
    afterRequest();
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
  expect([await sort({ ...span(0, 9), limit: 6 }), await sort({ ...span(0, 9), limit: 7 })]).toEqual([200, 429]);
  expect(await sort({ ...span(0, 9), limit: 7, in_parts: false })).toBe(200);
});

it("[I4] a part that ends with the range has no rest, which the API token might not be allowed to read", async () => {
  lowerLimits();
  client = gateway.token(rule("keys", "read", "k/"));
  const request = { key: all.key, range_end: btoa(`${name(9)}\0`), count_only: true };
  expect([(await read(request)).count, requests]).toEqual(["10", 1]);
  expect((await read(all)).count).toBe("25");
});

it("[L10] the body of a request for a part is one that older replicas decode", () => {
  const query = { type: "range", range: allOf(userRange), place: rangeStart } as const;
  const plain = { type: "read", consistency: { type: "linearizable" }, query } as const;
  const inParts = { ...plain, query: { ...query, inParts: true } } as const;
  const message = encodeClientRequest(inParts);
  expect(message).toBe(encodeClientRequest(plain));
  expect(decodeClientRequest(withReadHints(message, inParts))).toHaveProperty("body", inParts);
});
