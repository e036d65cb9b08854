import { describe, expect, it } from "vitest";
import { SEMANTICS } from "../../../../src/store/shared/semantics.ts";
import { Driver, remove } from "../../../support/store/driver.ts";
import { dayMs, rowsAfterFiveDays } from "./five-days.ts";

describe("a replica that is evicted often keeps about a day of outcomes and sessions", () => {
  it("if the first batch of a start is its smallest", () => {
    for (const rows of rowsAfterFiveDays(20, [1, 10, 10], 4)) expect(rows).toBeLessThan(1.6 * 20 * 21);
  });
});

it("a sweep that resumes after a start also deletes the rows before its position", () => {
  const driver = new Driver({ limits: { clearedOutcomesPerApply: 4 } });
  driver.semantics = SEMANTICS;
  for (let at = 0; at < 6; at += 1)
    driver.one(remove("a"), { id: `id-${at}`, fingerprint: "f", deadline: driver.now + dayMs });
  driver.store.notes.set("swept-outcomes", "id-3");
  driver.reopen();
  driver.now += 2 * dayMs;
  for (let batch = 0; batch < 3; batch += 1) driver.apply();
  expect(driver.sql.all("SELECT id FROM stored_outcomes")).toEqual([]);
});
