/** Runs a store for five days, with many starts. */
import { SEMANTICS } from "../../../../src/store/shared/semantics.ts";
import { randomIdentity, seededRandom } from "../../../../src/support/random.ts";
import { Driver, remove } from "../../../support/store/driver.ts";

export const dayMs = 86_400_000;

/** Each command stores an outcome and a session for a day. @param batches the commands in each batch of one start. */
export function rowsAfterFiveDays(startsPerDay: number, batches: readonly number[], limit: number): readonly number[] {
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
