/** A busy lock, whose deleted entries stay in the history. */
import * as fc from "fast-check";
import { expect, it, vi } from "vitest";
import { leaseId, revision, type ByteString } from "../../../../src/support/brand.ts";
import { allOf, rangeStart } from "../../../../src/store/engine/keys/ranges.ts";
import { entryKey } from "../../../../src/store/locks/wait-list.ts";
import { prefixRange } from "../../../../src/store/shared/transaction.ts";
import { Driver, enqueue, put } from "../../../support/store/driver.ts";

const queue = "lbusy\0" as ByteString;

it("[K1] guarded writes and new entries do not read the history of their queue again", () => {
  const driver = new Driver();
  const join = (name: string) => {
    driver.one({ type: "join", waitList: queue, value: new Uint8Array(), lease: { id: leaseId(name), ttlMs: 10_000 } });
    return driver.store.revision;
  };
  const first = join("a");
  const all = vi.spyOn(driver.sql, "all");
  const tokens = [first, join("b"), join("c")];
  const write = () =>
    driver
      .apply(...tokens.map((token) => driver.command(put("k", "v"), { guard: { key: queue, token } })))
      .map(({ type }) => type);
  expect(write()).toEqual(["put", "refused", "refused"]);
  driver.one({ type: "revoke", lease: leaseId("a") });
  expect(write()).toEqual(["refused", "put", "refused"]);
  expect(all.mock.calls.filter(([statement]) => statement.includes("RECURSIVE"))).toEqual([]);
  driver.reopen();
  expect(write()).toEqual(["refused", "put", "refused"]);
});

it("[K21] the cache of wait lists returns the same page as the table", async () => {
  const step = fc.record({
    action: fc.constantFrom("join", "join", "leave", "restart"),
    lease: fc.constantFrom("a", "b", "c", "d"),
    before: fc.option(fc.nat(12)),
    limit: fc.nat(3),
    descending: fc.boolean(),
    keysOnly: fc.boolean(),
    bounds: fc.record({ limit: fc.integer({ min: 1, max: 4 }), maxBytes: fc.nat(100) }),
  });
  const property = fc.property(fc.array(step, { minLength: 20 }), (steps) => {
    const driver = new Driver();
    driver.one(enqueue("busy2", "neighbour"));
    for (const { action, lease, before, limit, descending, keysOnly, bounds } of steps) {
      if (action === "restart") driver.reopen();
      else driver.one(action === "join" ? enqueue("busy", lease) : { type: "revoke", lease: leaseId(lease) });
      const range = before === null ? prefixRange(queue) : { key: queue, end: entryKey(queue, revision(before)) };
      const query = { ...allOf(range), limit, keysOnly, sort: { target: "key", descending } } as const;
      expect(driver.store.waitListPage(query, bounds)).toEqual(driver.store.range(query, rangeStart, bounds));
    }
  });
  await fc.assert(property, { numRuns: 20 });
});

it("[K21] the cache of wait lists does not answer a read of the past", () => {
  const driver = new Driver();
  driver.one(enqueue("busy", "a"));
  const query = { ...allOf(prefixRange(queue)), revision: driver.store.revision };
  driver.one(enqueue("busy", "b"));
  expect(driver.store.waitListPage(query, { limit: 9, maxBytes: 999 })).toBeNull();
});
