/**
 * Format 2 of the store: the table `kv` becomes `entries`, and large values get a table of their own. No row is
 * copied here: a large value is read from either table, and `0002-moving-large-values.ts` moves them later.
 */
import type { Migration } from "../../../support/storage/formats.ts";
import { hasTable, type Sql } from "../../../support/storage/sql.ts";

/** The tables of format 1 besides `kv`. */
export const tablesBesideKeys = ["batches", "changes", "leases", "lease_keys", "outcomes", "sessions", "store_meta"];

export const largeValuesApart: Migration = {
  to: 2,
  run(sql) {
    if (isHalfLoaded(sql)) putBack(sql, ["kv", ...tablesBesideKeys]);
    if (hasTable(sql, "kv")) convertKeys(sql);
  },
};

export function convertKeys(sql: Sql): void {
  sql.all("CREATE TABLE large_values (id INTEGER PRIMARY KEY, value BLOB)");
  sql.all("ALTER TABLE kv RENAME TO entries");
  sql.all("ALTER TABLE entries ADD COLUMN size INTEGER");
  sql.all("ALTER TABLE entries ADD COLUMN apart INTEGER");
  sql.all(`INSERT OR REPLACE INTO store_meta (name, value) VALUES ('values-moved', '["",0]')`);
}

/** True if a store below format 5 has a half-loaded snapshot. */
export const isHalfLoaded = (sql: Sql): boolean =>
  hasTable(sql, "store_meta") && sql.all("SELECT name FROM store_meta WHERE name = 'loading'").length > 0;

/** Replaces tables by those that were set aside for a snapshot (SPEC L7). */
export function putBack(sql: Sql, tables: readonly string[]): void {
  for (const name of tables) {
    sql.all(`DROP TABLE IF EXISTS ${name}`);
    if (hasTable(sql, `before_${name}`)) sql.all(`ALTER TABLE before_${name} RENAME TO ${name}`);
  }
}
