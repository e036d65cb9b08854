/**
 * Numbered storage formats, and the migrations between them. Called in the first event of an object, inside one
 * transaction, so that a migration happens completely or not at all. Never changes a store that a newer version wrote.
 * How to change a format: docs/internals/changing-a-stored-format.md.
 */
import { assert } from "../assert.ts";
import { hasTable, numberIn, textIn, type Sql } from "./sql.ts";
import { version } from "../version.ts";

/**
 * Migrates a store from the previous format to `to`. It runs in one event, so its time must not grow with the rows: it
 * may rename tables and add columns, but must not copy or scan.
 */
export interface Migration {
  readonly to: number;
  run(sql: Sql): void;
}

/** One kind of store. The database of an object contains one or more of them. */
export interface StoredKind {
  readonly name: string;
  /** The format that this code reads and writes. */
  readonly format: number;
  /** Sorted by `to`. A kind may skip numbers. */
  readonly migrations: readonly Migration[];
}

/** The format of stores without a recorded number. */
const firstFormat = 1;

/** The store was written by a newer version. Nothing in it was changed. */
export class NewerFormat extends Error {
  override readonly name = "NewerFormat";

  constructor(kind: string, found: number, writtenBy: string, known: number) {
    super(
      `the ${kind} has storage format ${found}, written by Synod ${writtenBy}; this is Synod ${version}, which reads formats up to ${known}. Run Synod ${writtenBy} or a newer version; nothing was changed`,
    );
  }
}

/**
 * Migrates an existing store to the current format. @returns whether anything was migrated.
 * @throws {NewerFormat} when the store has a format that this version does not know.
 */
export function migrate(sql: Sql, kind: StoredKind): boolean {
  const found = readableFormat(sql, kind);
  const due = kind.migrations.filter(({ to }) => to > found);
  for (const migration of due) migration.run(sql);
  if (due.length === 0) return false;
  assert(due.at(-1)?.to === kind.format, "the last migration leads to the current format");
  recordFormat(sql, kind);
  return true;
}

type Numbered = Pick<StoredKind, "name" | "format">;

/** The format of a store. @throws {NewerFormat} when this version does not know it. */
export function readableFormat(sql: Sql, kind: Numbered): number {
  const found = recordedFormat(sql, kind.name) ?? { number: firstFormat, version };
  if (found.number > kind.format) throw new NewerFormat(kind.name, found.number, found.version, kind.format);
  return found.number;
}

/** Deletes the recorded format number. The store then counts as having the first format. */
export function forgetFormat(sql: Sql, { name }: Numbered): void {
  if (hasTable(sql, "formats")) sql.all("DELETE FROM formats WHERE kind = ?", name);
}

export function recordFormat(sql: Sql, { name, format }: Numbered): void {
  sql.all("CREATE TABLE IF NOT EXISTS formats (kind TEXT PRIMARY KEY, number INTEGER, version TEXT) WITHOUT ROWID");
  sql.all("INSERT OR REPLACE INTO formats (kind, number, version) VALUES (?, ?, ?)", name, format, version);
}

function recordedFormat(sql: Sql, name: string): { readonly number: number; readonly version: string } | null {
  const [row] = hasTable(sql, "formats") ? sql.all("SELECT number, version FROM formats WHERE kind = ?", name) : [];
  return row === undefined ? null : { number: numberIn(row, "number"), version: textIn(row, "version") };
}
