/** The migration of a store of format 1 does a limited amount of work in each event, and needs no additional space. */
import { expect, it } from "vitest";
import { limits } from "../../../../../src/support/limits.ts";
import { numberIn } from "../../../../../src/support/storage/sql.ts";
import { backToFormat1 } from "../../../../support/older-formats.ts";
import { Driver, put } from "../../../../support/store/driver.ts";

const valueBytes = 64 * 1024;
const valuesPerStep = limits.digests.migrationBytes / valueBytes;
const values = 8 * valuesPerStep;

const count = ({ sql }: Driver, statement: string): number => numberIn(sql.all(statement)[0] ?? {}, "n");
const moved = (driver: Driver): number => count(driver, "SELECT count(*) AS n FROM large_values");
const pages = (driver: Driver): number => count(driver, "SELECT page_count AS n FROM pragma_page_count");

function ofFirstVersion(): { readonly driver: Driver; readonly digest: string } {
  const driver = new Driver();
  for (let at = 0; at < values; at += 1) driver.one(put(`k${at}`, String(at % 10).repeat(valueBytes)));
  const digest = driver.store.digest();
  // Batches are not migrated, and would hide a growth of the keys' table.
  driver.sql.all("UPDATE batches SET value = NULL");
  backToFormat1(driver.sql);
  driver.sql.all("VACUUM");
  return { driver, digest };
}

it("large values move in steps, which continue after restarts, and the file does not grow", () => {
  const { driver, digest } = ofFirstVersion();
  const before = pages(driver);
  driver.reopen();
  expect(moved(driver)).toBe(valuesPerStep);
  driver.reopen();
  expect(moved(driver)).toBe(2 * valuesPerStep);
  expect(driver.store.digest()).toBe(digest);
  while (driver.store.mayRest) driver.store.rest();
  expect(moved(driver)).toBe(values);
  expect(driver.store.digest()).toBe(digest);
  expect(pages(driver)).toBeLessThan(1.05 * before);
  expect(driver.rowsWritten(() => driver.reopen())).toBe(0);
});

it("a step that ends within the history of a key continues there", () => {
  const driver = new Driver();
  for (let at = 0; at < 2 * valuesPerStep; at += 1) driver.one(put("k", String(at % 10).repeat(valueBytes)));
  driver.store.digest();
  backToFormat1(driver.sql);
  driver.reopen();
  driver.store.rest();
  expect(moved(driver)).toBe(2 * valuesPerStep);
});

it("a store that is never idle moves them with its batches", () => {
  const { driver } = ofFirstVersion();
  driver.reopen();
  for (let at = 0; at < 2 * limits.digests.migrationSlots; at += 1) driver.one(put("small", String(at)));
  expect(moved(driver)).toBe(3 * valuesPerStep);
});

it("a step examines a limited number of small rows", () => {
  const driver = new Driver({ limits: { unwrittenRows: 0 } });
  for (let batch = 0; batch * 500 < limits.digests.migrationRows; batch += 1)
    driver.apply(...Array.from({ length: 500 }, (_, at) => driver.command(put(`k${batch}/${at}`, "v"))));
  driver.one(put("last", "x".repeat(valueBytes)));
  backToFormat1(driver.sql);
  driver.reopen();
  expect(moved(driver)).toBe(0);
  driver.store.rest();
  expect(moved(driver)).toBe(1);
});
