/** The times that the store derives from its history. */
import { expect, test, vi } from "vitest";
import { entryKey } from "../../../../src/store/locks/wait-list.ts";
import { revision } from "../../../../src/support/brand.ts";
import { Driver, enqueue, put, queue, revoke } from "../../../support/store/driver.ts";

test("an empty store knows no times", () => {
  const { store } = new Driver();
  expect(store.timeOf(revision(1))).toBeNull();
  expect(store.entryTimes([entryKey(queue("q"), revision(2))], 0)).toEqual([null]);
});

test("only a revision that a batch has made has a time, and only the first entry of a wait list", () => {
  const driver = new Driver();
  const { store } = driver;
  driver.one(enqueue("q", "one"));
  const first = store.logTime;
  driver.one(enqueue("q", "two"));
  driver.one(put("a", "1"));
  expect([1, 2, 4, 5].map((at) => store.timeOf(revision(at)))).toEqual([null, first, store.logTime, null]);
  const keys = [2, 3, 4].map((token) => entryKey(queue("q"), revision(token)));
  expect(store.entryTimes(keys, 0)).toMatchObject([{ firstAt: first }, { firstAt: null }, null]);
});

test("the times of consecutive revisions take one statement each, and any order gives the same times", () => {
  const driver = new Driver();
  const stamps = Array.from({ length: 50 }, () => {
    driver.now += 10;
    driver.one(put("a", "1"));
    return driver.store.logTime;
  });
  const timesOf = (indexes: readonly number[]) => indexes.map((at) => driver.store.timeOf(revision(at + 2)));
  expect(timesOf([40, 3, 49, 50, 0])).toEqual([stamps[40], stamps[3], stamps[49], null, stamps[0]]);

  const statements = vi.spyOn(driver.sql, "all");
  expect(timesOf([...stamps.keys()])).toEqual(stamps);
  expect(statements).toHaveBeenCalledTimes(stamps.length);
});

test("the holder of a free lock counts from its own request, and an overdue entry has no time left", () => {
  const driver = new Driver();
  const { store } = driver;
  driver.one(enqueue("q", "one"));
  driver.one(revoke("one"));
  driver.now += 500;
  driver.one(enqueue("q", "two"));
  const times = store.entryTimes([entryKey(queue("q"), store.revision)], driver.now + 60_000);
  expect(times).toEqual([{ firstAt: driver.now, remainingMs: 0 }]);
});
