/** A snapshot of a store after a year of renewals. */
import { expect, test } from "vitest";
import { Driver, grant, loadFrom, put } from "../../../support/store/driver.ts";
import { renewOften } from "./renewals.ts";

test("[L7] a new region writes under 10,000 rows for two keys and a year of renewals", () => {
  const secondsPerYear = 365 * 86_400;
  const source = new Driver();
  for (const name of ["a", "b"]) source.one(put(name, "1"));
  source.apply();
  // A renewal in each second of a year leaves only this gap, because the store deletes the batches of old renewals.
  source.sql.all("UPDATE batches SET slot = ? WHERE slot = ?", secondsPerYear, source.store.appliedSlot);
  source.now += 1_000 * secondsPerYear;
  source.reopen();
  source.one(grant("L", 1_000_000));
  renewOften(source, 4_000);
  const target = loadFrom(source, (page) => expect(page).toBeLessThan(10));
  expect(target.store.appliedSlot).toBeGreaterThan(secondsPerYear);
  expect(target.store.digest()).toBe(source.store.digest());
  expect(target.sql.changes).toBeLessThan(10_000);
});
