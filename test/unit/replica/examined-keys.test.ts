/** Many transactions over large ranges, each within its own limit: together they cannot fill one event. */
import { beforeEach, expect, it, onTestFinished } from "vitest";
import { requestId } from "../../../src/support/brand.ts";
import { allOf, rangeStart } from "../../../src/store/ranges.ts";
import { prefixRange } from "../../../src/store/transaction.ts";
import type { Transaction } from "../../../src/store/transaction.ts";
import { lower } from "../../sim/small-pages.ts";
import { Driver, key, put, txn } from "../store/driver.ts";
import { Bench, members, read, write } from "./bench.ts";

let bench: Bench;
let source: Driver;

beforeEach(() => {
  bench = new Bench(undefined, members);
  source = new Driver();
  bench.learn(source.batch(Array.from({ length: 200 }, (_, at) => source.command(put(`k${at}`, "v")))));
  return lower({ waitingExaminedKeys: 400, examinedKeysPerEvent: 400, readKeysPerEvent: 400 });
});

const comparing = (prefix: string): Transaction => ({
  compares: [{ range: prefixRange(key(prefix)), result: "equal", operand: { type: "version", number: 1 } }],
  success: [],
  failure: [],
});

it("[L11] a replica accepts only so many large transactions at a time, and small ones beside them", () => {
  const ask = (handle: number, prefix: string): unknown => {
    bench.ask(handle, { ...write, id: requestId(`t${handle}`), operation: txn(comparing(prefix)) });
    return bench.answer(handle);
  };
  expect([ask(1, "k"), ask(2, "k"), ask(3, "k19")]).toEqual([null, null, null]);
  expect(ask(4, "k")).toMatchObject({ failure: "overloaded", outcome: "not-applied" });
  bench.now += 5_000;
  bench.step({ type: "wake" });
  expect([ask(5, "k"), ask(6, "k")]).toEqual([null, null]);
});

it("[L11] a replica that catches up applies large transactions in several events", () => {
  const batches = Array.from({ length: 5 }, () => source.batch([source.command(txn(comparing("k")))]));
  expect(bench.learn(...batches).wakeAt).toBeLessThanOrEqual(bench.now + 1);
  expect(bench.store.appliedSlot).toBe(3);
  bench.step({ type: "wake" });
  bench.step({ type: "wake" });
  expect(bench.store.appliedSlot).toBe(6);
});

it("[L11] one event answers only so many large reads, and all small ones", () => {
  const local = { ...read, consistency: { type: "local", maxAgeMs: null } } as const;
  const large = { ...local, query: { type: "transaction", transaction: comparing("k") } } as const;
  bench.ask(1, { type: "batch", requests: [large, large, large, local] });
  const answered = { type: "result" };
  expect(bench.answer(1)).toMatchObject({ replies: [answered, answered, { failure: "overloaded" }, answered] });
  bench.ask(2, large);
  expect(bench.answer(2)).toMatchObject(answered);
});

const range = prefixRange(key("k"));
const deleting: Transaction = { compares: [], success: [{ type: "delete", range, previous: false }], failure: [] };

it.each([
  [200, null],
  [199, expect.objectContaining({ failure: "too-large", outcome: "not-applied" })],
])("[L11] deleted keys count for a transaction (limit %i)", (transactionDeletedKeys, expected) => {
  bench.learn(source.batch([source.command(txn(deleting))]));
  onTestFinished(lower({ transactionDeletedKeys }));
  for (const [handle, transaction] of [
    [1, comparing("k")],
    [2, deleting],
  ] as const) {
    bench.ask(handle, { ...write, id: requestId(`t${handle}`), operation: txn(transaction) });
    expect(bench.answer(handle)).toEqual(expected);
  }
});

it.each([
  ["transaction", { type: "transaction", transaction: comparing("k") }],
  ["range", { type: "range", range: allOf(range), place: rangeStart }],
  ["page", { type: "list", prefix: key("k"), limit: 1, after: null, revision: null }],
] as const)("[L11] a read of a %s passes over only so many deleted keys", (type, query) => {
  bench.learn(source.batch([source.command(txn(deleting))]));
  const answers = [200, 199].map((limit) => {
    onTestFinished(lower({ transactionDeletedKeys: limit, rangeKeys: limit }));
    bench.ask(limit, { ...read, consistency: { type: "local", maxAgeMs: null }, query });
    return bench.answer(limit);
  });
  expect(answers).toMatchObject([{ result: { type } }, { result: { why: "too-many-keys" } }]);
});

it("a store that is too large for one event reports no digest", () => {
  const answers = [200, 199].map((digestRows) => {
    onTestFinished(lower({ digestRows }));
    bench.ask(digestRows, { type: "status", digest: true });
    return bench.answer(digestRows);
  });
  expect(answers).toMatchObject([{ status: { digest: bench.store.digest() } }, { status: { digest: null } }]);
});

it("[S5] ranges beyond the limit of one read get the current revision as their index", () => {
  bench.learn(source.batch([source.command(put("other", "v"))]));
  onTestFinished(lower({ rangeKeys: 300 }));
  const query = { type: "last-changes", ranges: [range, range] } as const;
  bench.ask(1, { ...read, consistency: { type: "local", maxAgeMs: null }, query });
  expect(bench.answer(1)).toMatchObject({ result: { revisions: [201, 202] } });
});
