/** The chunks of `job_order` and their cache answer as a table with one row for each entry does. */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { OrderTable } from "../../../src/store/jobs/storage/order-table.ts";
import { PendingRows } from "../../../src/store/engine/pending/pending-rows.ts";
import { createTables } from "../../../src/store/engine/schema.ts";
import { NodeSql } from "../../support/node-sql.ts";

const numbered = (at: number): string => String(at).padStart(3, "0");
// JavaScript and SQLite put the last two in opposite orders.
const names = fc.oneof(
  fc.tuple(fc.nat(300), fc.nat(200)).map(([from, length]) => Array.from({ length }, (_, at) => numbered(from + at))),
  fc.subarray(["", "001", "150", "\uffff", "\u{10000}"]),
);
const step = fc.record({
  group: fc.constantFrom("", "g"),
  rank: fc.nat(2),
  names,
  exists: fc.boolean(),
  after: fc.record({ rank: fc.nat(2), name: fc.oneof(fc.nat(400).map(numbered), fc.constantFrom("", "\uffff")) }),
  limit: fc.constantFrom(1, 2, 200),
  next: fc.constantFrom("nothing", "nothing", "flush", "flush", "restart", "other lists"),
});

it("[L3] reads the same entries, however it has divided and cached them", async () => {
  const earlier = fc.uniqueArray(fc.nat(400), { maxLength: 30 });
  await fc.assert(
    fc.property(earlier, fc.array(step, { minLength: 5, maxLength: 25, size: "max" }), (single, steps) => {
      const sql = new NodeSql();
      createTables(sql);
      sql.all("CREATE TABLE plain (grp, rank, name, PRIMARY KEY (grp, rank, name))");
      // Rows from before format 6.
      for (const at of single) sql.all("INSERT INTO plain VALUES ('', 1, ?)", numbered(at));
      sql.all("INSERT INTO job_order SELECT 'q', 0, grp, rank, name, NULL FROM plain");
      let table = new OrderTable(new PendingRows(sql, true));
      for (const { group, rank, names, exists, after, limit, next } of steps) {
        const list = ["q", 0, group] as const;
        for (const name of names) {
          table.set(list, { rank, name }, exists);
          const change = exists
            ? "INSERT OR IGNORE INTO plain VALUES (?, ?, ?)"
            : "DELETE FROM plain WHERE (grp, rank, name) = (?, ?, ?)";
          sql.all(change, group, rank, name);
        }
        const plain = (order: string, name: string): string => {
          const select = `SELECT rank, name FROM plain WHERE grp = ? AND (rank, name) ${order} (?, ?) ORDER BY 1, 2 LIMIT ?`;
          return JSON.stringify(sql.all(select, group, after.rank, name, limit));
        };
        expect(JSON.stringify(table.first(list, after.rank, limit))).toBe(plain(">=", ""));
        expect(JSON.stringify(table.after(list, after, limit))).toBe(plain(">", after.name));
        if (next === "flush" || next === "restart") table.flush();
        if (next === "restart") table = new OrderTable(new PendingRows(sql, true));
        if (next === "other lists") for (let at = 0; at < 512; at += 1) table.first(["other", at, ""], 0, 1);
      }
      const { group = "", after = { rank: 0, name: "" } } = steps[0] ?? {};
      const select = "SELECT 'q', 0, grp, rank, name FROM plain WHERE (grp, rank, name) > (?, ?, ?) ORDER BY 3, 4, 5";
      const expected = sql.all(select, group, after.rank, after.name).map(({ grp, rank, name }) => [grp, rank, name]);
      const scanned = [...table.scan(["q", 0, group, after.rank, after.name])].map((entry) => entry.slice(2));
      expect(JSON.stringify(scanned)).toBe(JSON.stringify(expected));
      const sizes = sql.all("SELECT DISTINCT json_array_length(entries) BETWEEN 2 AND 128 AS fits FROM job_order");
      expect(sizes.filter(({ fits }) => fits === 0)).toEqual([]);
    }),
    { numRuns: 40, seed: 1 },
  );
});
