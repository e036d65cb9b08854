/** The pauses between snapshots that fail. Each call uses a new object, as after a restart. */
import { expect, it } from "vitest";
import { LoadAttempts } from "../../../../src/store/snapshot/load-attempts.ts";
import { instant, slot } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import { NodeSql } from "../../../support/node-sql.ts";
import { Driver, put } from "../../../support/store/driver.ts";

const applied = slot(3);

/** After this many loads of the slot 9, each of which failed after 10 pages. */
function failed(times: number): () => LoadAttempts {
  const sql = new NodeSql();
  const restarted = (): LoadAttempts => new LoadAttempts(sql);
  for (let n = 0; n < times; n += 1) {
    restarted().begin(applied, slot(9));
    for (let page = 0; page < 10; page += 1) restarted().pageLoaded();
  }
  return restarted;
}

it("[L35] one failure causes neither a pause nor a warning", () => {
  const attempts = failed(1);
  expect(attempts().mayBegin(applied, instant(0))).toBe(true);
  attempts().begin(applied, slot(9));
  expect(attempts().failures(applied)).toBeNull();
});

it.each([
  [2, 1_000],
  [3, 2_000],
  [30, limits.store.snapshotPauseMaxMs],
])("[L35] after %i failures the pause is %i ms", (count, ms) => {
  const attempts = failed(count);
  expect([0, ms - 1, ms].map((now) => attempts().mayBegin(applied, instant(now)))).toEqual([false, false, true]);
  expect(attempts().failures(applied)).toEqual({ count, retryAt: ms });
  attempts().begin(applied, slot(9));
  expect(attempts().failures(applied)).toEqual({ count });
});

it("[L35] a clock that was far ahead does not prolong the pause", () => {
  const attempts = failed(2);
  expect([1e12, 0, 1_000].map((now) => attempts().mayBegin(applied, instant(now)))).toEqual([false, false, true]);
});

it("[L35] failures count until the replica gets further than the last attempt", () => {
  const attempts = failed(3);
  attempts().reached(slot(20));
  expect(attempts().mayBegin(slot(20), instant(0))).toBe(false);
  expect(attempts().mayBegin(slot(21), instant(0))).toBe(true);
  expect(attempts().failures(slot(21))).toBeNull();
});

it("[L35] failures that the replica has passed do not delay a later reload", () => {
  const driver = new Driver();
  const { store } = driver;
  for (let n = 0; n < 3; n += 1) store.loadAttempts.begin(store.ownSlot, slot(1));
  for (const value of ["1", "2"]) driver.one(put("a", value));
  store.beginReload("differs");
  expect(store.loadAttempts.mayBegin(store.ownSlot, instant(0))).toBe(true);
});
