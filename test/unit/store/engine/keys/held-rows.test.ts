/** A store with buffered writes keeps them as long as possible, and ends with the same rows. */
import { describe, expect, it } from "vitest";
import { decodeBatch } from "../../../../../src/store/commands/batch-codec.ts";
import { Store } from "../../../../../src/store/store.ts";
import { slot } from "../../../../../src/support/brand.ts";
import { BufferedSql } from "../../../../../src/support/storage/buffered-sql.ts";
import { NodeSql } from "../../../../support/node-sql.ts";
import { Driver, put } from "../../../../support/store/driver.ts";

const limits = { historyMs: 2_000, historyRevisions: 100, keptSlots: 20, commandLifeMs: 500, unwrittenRows: 512 };

describe("a store with its full history, whose writes are held back", () => {
  it("still holds nearly all of them, although each new batch clears an old one", () => {
    const driver = new Driver({ limits });
    const sql = new NodeSql();
    const rows = new BufferedSql(sql, (work) => work());
    const store = new Store(rows, { limits });
    let [held, most] = [0, 0];
    for (let n = 1; n <= 600; n += 1) {
      driver.now += 25;
      const text = driver.batch(Array.from({ length: 20 }, (_, i) => driver.command(put(`k${i}`, String(n)))));
      driver.applyText(text);
      const batch = decodeBatch(text);
      if ("type" in batch) throw new Error(batch.type);
      rows.buffer(() => store.apply(slot(n), text, batch));
      if (n > 300 && rows.hasBuffered) held += 1;
      if (rows.hasBuffered && n % 4 !== 0) continue;
      rows.flush();
      const before = sql.changes;
      store.writeBehind();
      most = Math.max(most, sql.changes - before);
    }
    // Old batches are read sixteen at a time.
    expect(held).toBeGreaterThan(250);
    expect(store.firstKeptSlot).toBeGreaterThan(150);
    expect(store.digest()).toBe(driver.store.digest());
    // Each flush writes a bounded number of rows.
    expect(most).toBeLessThan(400);
  });
});
