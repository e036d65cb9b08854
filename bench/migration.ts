/** Measures the migration of a large store of version 0.1.0, on Node's SQLite: `node bench/migration.ts`. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { numberIn } from "../src/support/storage/sql.ts";
import { NodeSql } from "../test/support/node-sql.ts";
import { backToFormat1 } from "../test/support/older-formats.ts";
import { Driver, put } from "../test/support/store/driver.ts";

const values = [
  { count: 500_000, bytes: 100 },
  { count: 20_000, bytes: 16 * 1024 },
  { count: 300, bytes: 1024 * 1024 },
];

const folder = mkdtempSync(join(tmpdir(), "synod-migration-"));
const sql = new NodeSql(join(folder, "store.sqlite"));
const megabytes = (): number =>
  Math.round(
    numberIn(sql.all("SELECT page_count * page_size AS n FROM pragma_page_count, pragma_page_size")[0] ?? {}, "n") /
      1e6,
  );

/** @returns the processor time of `work` and its commit, in ms. */
function event(work: () => void): number {
  const before = process.cpuUsage();
  sql.all("BEGIN");
  work();
  sql.all("COMMIT");
  const { user, system } = process.cpuUsage(before);
  return Math.round((user + system) / 1000);
}

try {
  sql.all("PRAGMA journal_mode = WAL");
  sql.all("PRAGMA synchronous = OFF");
  const driver = new Driver({}, sql);
  driver.one(put("first", "1"));
  backToFormat1(sql);
  for (const { count, bytes } of values) {
    sql.all(
      `WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?)
       INSERT INTO kv SELECT CAST(printf('k%08d/%08d', ?, i) AS BLOB), 2, 2, 1, NULL, zeroblob(?) FROM n`,
      ...[count, bytes, bytes],
    );
  }
  const before = megabytes();
  const first = event(() => driver.reopen());
  const steps: number[] = [];
  while (driver.store.mayRest) steps.push(event(() => driver.store.rest()));
  const total = steps.reduce((sum, ms) => sum + ms, 0);
  console.log(
    `first event: ${first} ms; ${steps.length} further steps: ${total} ms, the longest ${Math.max(...steps)} ms`,
  );
  console.log(`file: ${before} MB before, ${megabytes()} MB after`);
  console.log(
    `dropping its tables, as after a snapshot: ${event(() => ["entries", "large_values"].forEach((table) => sql.all(`DROP TABLE ${table}`)))} ms`,
  );
} finally {
  sql.close();
  rmSync(folder, { recursive: true });
}
