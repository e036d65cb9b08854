/** Gives a store the tables of an older format. `test/releases/recorded` has such stores as the releases wrote them. */
import { hasTable, type Sql } from "../../src/support/storage/sql.ts";

const format1Tables = ["kv", "batches", "changes", "leases", "lease_keys", "outcomes", "sessions", "store_meta"];

/** Each lease has its last renewal in its own row. */
export function backToFormat6(sql: Sql): void {
  for (const prefix of ["", "before_"].filter((one) => hasTable(sql, `${one}store_meta`))) {
    const [row] = sql.all(`SELECT value FROM ${prefix}store_meta WHERE name = 'renewals'`);
    for (const [id, renewal, at] of JSON.parse(String(row?.["value"] ?? "[]")) as [string, number, number][]) {
      const statement = `UPDATE ${prefix}leases SET renewal = ?, renewed_at = ? WHERE id = ? AND renewal < ?`;
      sql.all(statement, renewal, at, id, renewal);
    }
    sql.all(`DELETE FROM ${prefix}store_meta WHERE name = 'renewals'`);
  }
  sql.all("UPDATE formats SET number = 6 WHERE kind = 'store'");
}

/** One row of `job_order` for each entry, and no `job_rows`. The log must not have recorded semantics 4. */
export function backToFormat5(sql: Sql): void {
  backToFormat6(sql);
  for (const prefix of ["", "before_"].filter((one) => hasTable(sql, `${one}job_rows`))) {
    const table = `${prefix}job_order`;
    const rows = sql.all(`SELECT queue, list, grp, entries FROM ${table} WHERE entries IS NOT NULL`);
    sql.all(`DELETE FROM ${table} WHERE entries IS NOT NULL`);
    sql.all(`ALTER TABLE ${table} DROP COLUMN entries`);
    for (const row of rows) {
      sql.all(
        `INSERT INTO ${table} SELECT ?, ?, ?, rank.value, name.value
         FROM json_each(?) AS rank JOIN json_each(?) AS name ON rank.key % 2 = 0 AND name.key = rank.key + 1`,
        ...["queue", "list", "grp", "entries", "entries"].map((column) => row[column] ?? null),
      );
    }
    sql.all(`DROP TABLE ${prefix}job_rows`);
  }
  sql.all("UPDATE formats SET number = 5 WHERE kind = 'store'");
}

/** Also with a half-loaded snapshot. */
export function backToFormat3(sql: Sql): void {
  backToFormat5(sql);
  sql.all("DROP VIEW IF EXISTS outcomes");
  for (const prefix of ["", "before_"]) {
    if (hasTable(sql, `${prefix}stored_outcomes`))
      sql.all(`ALTER TABLE ${prefix}stored_outcomes RENAME TO ${prefix}outcomes`);
  }
  sql.all("UPDATE store_meta SET name = 'loading' WHERE name = 'incomplete'");
  sql.all("UPDATE formats SET number = 3, version = '0.1.0' WHERE kind = 'store'");
}

/** Copies the keys into a table of format 1. */
function copyKeysToKv(sql: Sql): void {
  sql.all(
    `CREATE TABLE kv (key BLOB, mod INTEGER, create_revision INTEGER, version INTEGER, lease TEXT, value BLOB,
       PRIMARY KEY (key, mod)) WITHOUT ROWID`,
  );
  sql.all(
    `INSERT INTO kv SELECT key, mod, create_revision, version, lease,
       coalesce(value, (SELECT value FROM large_values WHERE id = apart)) FROM entries`,
  );
}

/** All keys are in `kv`, and the store has no format number. */
export function backToFormat1(sql: Sql): void {
  backToFormat3(sql);
  copyKeysToKv(sql);
  for (const table of ["entries", "large_values", "job_order", "formats"]) sql.all(`DROP TABLE ${table}`);
}

/**
 * A store of format 3 that has loaded a snapshot in format 1 after a rollback: `kv` has all keys, and `entries` only
 * those up to the revision of the rollback.
 */
export function rollBack(sql: Sql, revision: number): void {
  backToFormat3(sql);
  copyKeysToKv(sql);
  sql.all("DELETE FROM entries WHERE mod > ?", revision);
}

/** Begins to load a snapshot, and sets aside only the tables of format 1. */
export function beginLoadOfFormat1(sql: Sql): void {
  for (const name of format1Tables) if (hasTable(sql, name)) sql.all(`ALTER TABLE ${name} RENAME TO before_${name}`);
  sql.all("CREATE TABLE kv (key BLOB, mod INTEGER)");
  sql.all("CREATE TABLE store_meta (name TEXT PRIMARY KEY, value TEXT) WITHOUT ROWID");
  sql.all("INSERT INTO store_meta VALUES ('loading', '1')");
}

/** Undoes a half-loaded snapshot, but only for the tables of format 1. */
export function undoLoadOfFormat1(sql: Sql): void {
  for (const name of format1Tables) {
    sql.all(`DROP TABLE IF EXISTS ${name}`);
    if (hasTable(sql, `before_${name}`)) sql.all(`ALTER TABLE before_${name} RENAME TO ${name}`);
  }
}
