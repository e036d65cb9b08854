/**
 * The interface to SQLite: `ctx.storage.sql` inside a Durable Object, `node:sqlite` in tests. Synchronous, so that
 * reading, comparing and writing happen without interruption (SPEC D3).
 */
export type SqlValue = string | number | null | Uint8Array;
export type SqlRow = Readonly<Record<string, SqlValue>>;

export interface Sql {
  /**
   * Runs one statement and returns all its rows. Bound numbers must be whole and below 2^53. Write a bound limit as
   * `LIMIT ? + 0`: SQLite compiles a statement with `LIMIT ?` again for each run.
   */
  all(statement: string, ...bindings: readonly SqlValue[]): readonly SqlRow[];
}

/** @throws {TypeError} when the column does not hold a number, so the file was not written by Synod. */
export function numberIn(row: SqlRow, column: string): number {
  const value = row[column];
  if (typeof value !== "number") throw new TypeError(`column ${column} holds no number`);
  return value;
}

/** @throws {TypeError} when the column does not hold text. */
export function textIn(row: SqlRow, column: string): string {
  const value = row[column];
  if (typeof value !== "string") throw new TypeError(`column ${column} holds no text`);
  return value;
}

/** @throws {TypeError} when the column does not hold bytes. */
export function bytesIn(row: SqlRow, column: string): Uint8Array {
  const value = row[column];
  if (!(value instanceof Uint8Array)) throw new TypeError(`column ${column} holds no bytes`);
  return value;
}

/**
 * Each start of an object asks for many tables. Cloudflare would bill a query of `sqlite_master` with one read row for
 * each table and index of the database. A pragma reads the schema from memory.
 */
export const hasTable = (sql: Sql, name: string): boolean =>
  sql.all("SELECT name FROM pragma_table_list(?) WHERE type = 'table'", name).length > 0;

/** Compares by code points, as SQLite does. JavaScript's `<` compares UTF-16 units. */
export function compareText(a: string, b: string): number {
  const shorter = Math.min(a.length, b.length);
  let at = 0;
  while (at < shorter && a.charCodeAt(at) === b.charCodeAt(at)) at += 1;
  return at === shorter ? a.length - b.length : (a.codePointAt(at) ?? 0) - (b.codePointAt(at) ?? 0);
}
