import { describe, expect, it } from "vitest";
import { SEMANTICS } from "../../../../src/store/shared/semantics.ts";
import { randomIdentity, seededRandom } from "../../../../src/support/random.ts";
import { Driver, remove } from "../../../support/store/driver.ts";

const dayMs = 86_400_000;

/** Each command stores an outcome and a session for a day. @param batches the commands in each batch of one start. */
function rowsAfterFiveDays(startsPerDay: number, batches: readonly number[], limit: number): readonly number[] {
  const driver = new Driver({ limits: { clearedOutcomesPerApply: limit } });
  driver.semantics = SEMANTICS;
  const random = seededRandom(1);
  const command = () => {
    const id = randomIdentity(random);
    const order = { session: id, sequence: 1 };
    return driver.command(remove("a"), { id, fingerprint: "f", deadline: driver.now + dayMs, order });
  };
  for (let start = 0; start < 5 * startsPerDay; start += 1) {
    driver.now += dayMs / startsPerDay;
    for (const length of batches) driver.apply(...Array.from({ length }, command));
    driver.reopen();
  }
  return ["stored_outcomes", "sessions"].map((table) => driver.sql.all(`SELECT id FROM ${table}`).length);
}

describe("a replica that is evicted often keeps about a day of outcomes and sessions", () => {
  it("with one write for each start", { tags: "long" }, () => {
    for (const rows of rowsAfterFiveDays(200, [1], 64)) expect(rows).toBeLessThan(210);
  });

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
