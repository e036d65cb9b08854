/** What ends a blocking read, and which revision it returns. */
import { expect, test } from "vitest";
import { userKey } from "../../../../../src/store/shared/key-space.ts";
import { utf8 } from "../../../../../src/support/bytes.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { changesIn, readUntil, type EventWait } from "../../../../../workers/replica-client/watching/read-until.ts";
import { compact, put, remove } from "../../../../support/store/driver.ts";
import { OneStore } from "../../../../support/gateway/one-store.ts";

const filter = changesIn(["a", "b"].map((name) => ({ key: userKey(utf8(name)), end: null })));
const readMs = limits.watches.watchWaitMs;

/** Begins a wait that has time for ten reads, at the store's present revision. */
function waiting(wait: Partial<EventWait> = {}, callsLeft = Infinity) {
  const store = new OneStore();
  const write = (name: string, value = "1"): number => {
    store.do(put(name, value));
    return store.driver.store.revision;
  };
  const [since, began] = [write("a"), store.now];
  const context = { ...store.context, callsLeft: () => callsLeft - store.asked.length };
  const result = readUntil(context, filter, since, { until: began + 10 * readMs, ...wait });
  return { store, write, since, result, elapsedMs: () => store.now - began };
}

test("the first change in one of the ranges ends the wait, also after several reads", async () => {
  const { store, write, result, elapsedMs } = waiting();
  write("other");
  await store.pass(2.5 * readMs);
  const first = write("b");
  write("a");
  expect(await result).toEqual({ isChanged: true, revision: first });
  expect(elapsedMs()).toBeLessThan(3 * readMs);
});

test("[S6] a deletion ends the wait", async () => {
  const { store, since, result } = waiting();
  store.do(remove("a"));
  expect(await result).toEqual({ isChanged: true, revision: since + 1 });
});

test("without a change the wait lasts its whole time, and returns the revision that it has reached", async () => {
  const { write, result, elapsedMs } = waiting();
  const reached = write("other");
  expect(await result).toEqual({ isChanged: false, revision: reached });
  expect(elapsedMs()).toBe(10 * readMs);
});

test("events that are not wanted do not end the wait", async () => {
  const { store, write, result } = waiting({ isWanted: ({ entry }) => entry.value.length > 1 });
  write("a");
  await store.pass(1_000);
  write("b");
  const wanted = write("a", "long");
  expect(await result).toEqual({ isChanged: true, revision: wanted });
});

test("a wait whose time is up asks once, without waiting", async () => {
  const { store, since, result } = waiting({ until: 0 });
  expect(await result).toEqual({ isChanged: false, revision: since });
  expect(store.asked).toMatchObject([{ type: "watch", waitMs: 0 }]);
});

test("no further read follows after the client has disconnected", async () => {
  const client = new AbortController();
  const { store, result } = waiting({ signal: client.signal });
  await store.pass(1.5 * readMs);
  client.abort();
  expect([(await result).isChanged, store.asked.length]).toEqual([false, 2]);
});

test("the wait ends before the request has used up its calls", async () => {
  const { store, result } = waiting({}, limits.gateway.reservedCalls + 2);
  expect([(await result).isChanged, store.asked.length]).toEqual([false, 3]);
});

test("the wait ends after maxReads", async () => {
  const { store, result } = waiting({ maxReads: 2 });
  expect([(await result).isChanged, store.asked.length]).toEqual([false, 2]);
});

test("compacted history counts as a change", async () => {
  const store = new OneStore();
  for (const value of ["1", "2", "3", "4"]) store.do(put("a", value));
  store.do(compact(store.driver.store.revision));
  const wait = { until: store.now + readMs, isWanted: () => false };
  expect(await readUntil(store.context, filter, 1, wait)).toEqual({ isChanged: true, revision: 2 });
});

test("the wait fails if no replica answers", async () => {
  const store = new OneStore();
  store.before = () => "refused";
  await expect(readUntil(store.context, filter, 1, { until: Infinity })).rejects.toMatchObject({ code: "overloaded" });
});
