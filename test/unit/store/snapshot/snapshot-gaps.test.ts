/** Snapshots of a store in which most slots only renewed a lease, and have no row any more. */
import { expect, test } from "vitest";
import { Driver, grant, loadFrom, put, renew, smallLimits } from "../../../support/store/driver.ts";

const limits = { ...smallLimits, historyRevisions: 1_000, snapshotPageRows: 100, snapshotPageBytes: 100_000 };

function renewOften(driver: Driver, times: number): void {
  for (let n = 0; n < times; n += 1) {
    driver.now += 100;
    driver.one(renew("L"));
  }
}

/** A store with two keys. Each put is followed by this many renewals. */
function aged(renewals: number): Driver {
  const driver = new Driver({ limits });
  driver.one(grant("L", 1_000_000));
  for (const name of ["a", "b"]) {
    driver.one(put(name, "1"));
    renewOften(driver, renewals);
  }
  return driver;
}

const slotsOf = ({ sql }: Driver): readonly unknown[] =>
  sql.all("SELECT slot FROM batches ORDER BY slot").map((row) => row["slot"]);

test("[L7] a snapshot of a store of ten times the age writes no more rows", () => {
  const source = aged(200);
  const target = loadFrom(source);
  expect(target.store.digest()).toBe(source.store.digest());
  expect(slotsOf(target)).toEqual(slotsOf(source));
  expect(target.sql.changes).toBe(loadFrom(aged(20)).sql.changes);
});
