/** The cache in front of `job_order` answers as the table alone does. Replicas with different caches must not differ. */
import fc from "fast-check";
import { expect, it } from "vitest";
import { OrderTable } from "../../src/store/jobs/order-table.ts";
import { createTables } from "../../src/store/schema.ts";
import { NodeSql } from "../support/node-sql.ts";

// JavaScript and SQLite put the last two in opposite orders.
const names = fc.oneof(
  fc.subarray(["", "0", "5", "a", '"', "\uFFFD", "😀"], { maxLength: 2 }),
  fc.tuple(fc.nat(150), fc.nat(150)).map(([from, length]) => Array.from({ length }, (_, at) => String(from + at))),
);
const step = fc.record({
  group: fc.constantFrom("", "g"),
  rank: fc.nat(2),
  names,
  exists: fc.boolean(),
  from: fc.nat(1),
  limit: fc.constantFrom(1, 2, 5, 127, 128, 200),
});

it("[L3] cached and combined access to the order of jobs equals direct access", () => {
  fc.assert(
    fc.property(fc.array(fc.array(step), { maxLength: 5 }), (batches) => {
      const [sql, direct] = [new NodeSql(), new NodeSql()];
      for (const one of [sql, direct]) createTables(one);
      const cached = new OrderTable(sql);
      for (const steps of batches) {
        cached.combining(() => {
          for (const { group, rank, names, exists, from, limit } of steps) {
            const [list, fresh] = [["q", 0, group] as const, new OrderTable(direct)];
            for (const name of names) for (const table of [cached, fresh]) table.set(list, { rank, name }, exists);
            expect(JSON.stringify(cached.first(list, from, limit))).toBe(
              JSON.stringify(fresh.first(list, from, limit)),
            );
          }
        });
      }
      const [rows, expected] = [sql, direct].map((one) => JSON.stringify(one.all("SELECT * FROM job_order")));
      expect(rows).toBe(expected);
    }),
    { numRuns: 20 },
  );
});
