/** Ranges of several pages during writes and compactions. The result has one revision and no compaction error. */
import { expect, it } from "vitest";
import { revision } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import type { Entry } from "../../../../src/store/shared/entry.ts";
import { userRange } from "../../../../src/store/shared/key-space.ts";
import { allOf } from "../../../../src/store/engine/keys/ranges.ts";
import { readRange } from "../../../../workers/compat/etcd/kv.ts";
import { snapshotOf } from "../../../../workers/compat/consul/kv/snapshot.ts";
import { readWhole } from "../../../../workers/replica-client/whole-ranges.ts";
import { compact, put } from "../../../support/store/driver.ts";
import { OneStore } from "../../../support/gateway/one-store.ts";

/** Three of these exceed the result of a transaction. */
const value = "v".repeat(Math.ceil(limits.store.transactionResultBytes / 3));
const names = Array.from({ length: 3 }, (_, at) => `k${at}`);
const linearizable = { type: "linearizable" } as const;

function storeOf(...keys: readonly string[]): OneStore {
  const store = new OneStore();
  for (const name of keys) store.do(put(name, value));
  return store;
}

/** Writes the round number to every key. */
function writeAll(store: OneStore, round: number): void {
  for (const name of names) store.do(put(name, `${round} ${value}`));
}

const roundsIn = (entries: readonly Entry[]): readonly string[] =>
  entries.map((entry) => new TextDecoder().decode(entry.value.subarray(0, 2)).trim());

const readers = {
  "etcd's": async ({ context }: OneStore) => (await readRange(context, linearizable, allOf(userRange))).result.entries,
  "Consul's": async ({ context }: OneStore) =>
    (await snapshotOf(context, linearizable, [allOf(userRange)])).ranges[0] ?? [],
};

it.each(Object.entries(readers))(
  "[R6] %s ranges are of one moment, whatever is compacted meanwhile",
  async (_, read) => {
    const store = storeOf();
    writeAll(store, 1);
    let round = 1;
    store.before = () => {
      // Writes and compactions interrupt two read attempts.
      if (store.asked.length < 6 && store.asked.length > 1) {
        round += 1;
        writeAll(store, round);
        store.do(compact(store.driver.store.revision));
      }
      return "answered";
    };
    const rounds = roundsIn(await read(store));
    expect(rounds).toEqual(names.map(() => String(round)));
    expect(round).toBeGreaterThan(2);
  },
);

it("[R6] fails with a retryable error if every attempt is compacted", async () => {
  const store = storeOf(...names);
  store.before = () => {
    store.do(put("other", "x"));
    store.do(compact(store.driver.store.revision));
    return "answered";
  };
  await expect(readRange(store.context, linearizable, allOf(userRange))).rejects.toMatchObject({ code: "overloaded" });
  expect(store.asked).toHaveLength(2 * limits.gateway.readsAgain);
});

it("[V3] a requested revision that is compacted is reported as compacted", async () => {
  const store = storeOf(...names);
  store.do(put("other", "x"));
  store.do(compact(store.driver.store.revision));
  const past = { ...allOf(userRange), revision: revision(3) };
  await expect(readRange(store.context, linearizable, past)).rejects.toMatchObject({ code: "revision-compacted" });
  expect(store.asked).toHaveLength(1);
});

it("yields between two pages", async () => {
  const store = storeOf(...names);
  const pauses: number[] = [];
  const context = {
    ...store.context,
    after: (ms: number, then: () => void): (() => void) => {
      pauses.push(store.asked.length);
      return store.context.after(ms, then);
    },
  };
  await readRange(context, linearizable, allOf(userRange));
  const pages = store.asked.length;
  expect(pages).toBeGreaterThan(1);
  for (let page = 1; page < pages; page += 1) expect(pauses).toContain(page);
});

it("counts what an entry costs besides its key and value", async () => {
  const store = new OneStore();
  const many = Array.from({ length: 100 }, (_, at) => put(`small${at}`, ""));
  for (const one of many) store.do(one);
  const tooLarge = (): Error => new Error("too large");
  const read = async (bytes: number) => readWhole(store.context, linearizable, [allOf(userRange)], { bytes, tooLarge });
  await expect(read(50 * many.length)).rejects.toThrow("too large");
  expect((await read(200 * many.length)).ranges[0]?.entries).toHaveLength(many.length);
});

it.each(["key", "version", "create", "mod", "value"] as const)(
  "a whole range is sorted by %s at the gateway, as a replica would",
  async (target) => {
    const store = new OneStore();
    for (const [at, name] of ["c", "a", "e", "b", "a", "d", "c"].entries())
      store.do(put(name, ["é", "", "z"][at % 3] ?? ""));
    for (const descending of [false, true]) {
      const query = { ...allOf(userRange), sort: { target, descending } };
      const { ranges } = await readWhole(store.context, linearizable, [{ ...query, limit: 100 }, query]);
      expect(ranges[1]).toEqual(ranges[0]);
      expect(store.asked.at(-1)).toMatchObject({ query: { range: { sort: { target: "key", descending: false } } } });
    }
  },
);
