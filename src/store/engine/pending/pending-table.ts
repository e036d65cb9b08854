/** The pending changes of one table, by primary key, and their merging with the table's rows (SPEC L28, L29). */
import { compareText, type Sql } from "../../../support/storage/sql.ts";
import { TableWrites, type Cells, type TableShape } from "./table-writes.ts";

export interface Change<Key, Row> {
  readonly key: Key;
  /** Null: the row was deleted. */
  readonly row: Row | null;
}

export interface Scan<Row> {
  /** The limit for the statement. It includes the rows that may have been deleted. */
  readonly rowsToRead: number;
  /** @param stored the statement's rows, in the order of the scan. They must have at least their primary key. */
  merge<Stored extends Cells>(stored: readonly Stored[]): readonly (Row | Stored)[];
}

/** The changes of one batch as they are stored: whole rows, and the primary keys of deleted rows. */
export type StoredChanges = readonly [written: readonly Cells[], deleted: readonly Cells[]];

export class PendingTable<Key extends Cells, Row extends readonly [...Key, ...Cells]> {
  readonly name: string;
  readonly #keyLength: number;
  readonly #writes: TableWrites;
  readonly #admit: (rows: readonly Cells[]) => boolean;
  readonly #changes = new Map<string, Change<Key, Row>>();
  readonly #ofBatch = new Map<string, Change<Key, Row>>();

  /** @param admit returns true if the rows may be pending. Otherwise it has flushed all pending rows. */
  constructor(sql: Sql, shape: TableShape, admit: (rows: readonly Cells[]) => boolean) {
    this.name = shape.name;
    this.#keyLength = shape.primaryKey.length;
    this.#writes = new TableWrites(sql, shape);
    this.#admit = admit;
  }

  get size(): number {
    return this.#changes.size;
  }

  get changes(): readonly Change<Key, Row>[] {
    return [...this.#changes.values()];
  }

  put(rows: readonly Row[]): void {
    if (rows.length === 0) return;
    if (this.#admit(rows)) this.#note([rows, []]);
    else this.#writes.put(rows);
  }

  delete(keys: readonly Key[]): void {
    if (keys.length === 0) return;
    if (this.#admit(keys)) this.#note([[], keys]);
    else this.#writes.delete(keys);
  }

  /** @returns null for a deleted row, and undefined if the table is up to date for this key. */
  find(key: Key): Row | null | undefined {
    return this.size === 0 ? undefined : this.#changes.get(this.#idOf(key))?.row;
  }

  /** Prepares a read in the order of the primary key. @param matches the same condition as the statement's. */
  scan(matches: (key: Key) => boolean, limit: number, order: "ASC" | "DESC" = "ASC"): Scan<Row> {
    if (this.size === 0) return { rowsToRead: limit, merge: (stored) => stored };
    const changed: Row[] = [];
    let deleted = 0;
    for (const { key, row } of this.#changes.values()) {
      if (!matches(key)) continue;
      if (row === null) deleted += 1;
      else changed.push(row);
    }
    return {
      rowsToRead: limit + deleted,
      merge: (stored) => {
        if (changed.length + deleted === 0) return stored;
        const rows = [...stored.filter((row) => !this.#changes.has(this.#idOf(row))), ...changed];
        return rows.sort((a, b) => (order === "ASC" ? this.#compare(a, b) : this.#compare(b, a))).slice(0, limit);
      },
    };
  }

  // --- for `PendingRows` ---

  /** @returns the changes since the last call, or null if there are none. */
  takeBatch(): StoredChanges | null {
    if (this.#ofBatch.size === 0) return null;
    const taken = storedFormOf(this.#ofBatch.values());
    this.#ofBatch.clear();
    return taken;
  }

  restore(changes: StoredChanges): void {
    this.#note(changes);
    this.#ofBatch.clear();
  }

  write(): void {
    const [written, deleted] = storedFormOf(this.#changes.values());
    this.#writes.delete(deleted);
    this.#writes.put(written);
  }

  clear(): void {
    this.#changes.clear();
    this.#ofBatch.clear();
  }

  #note([written, deleted]: StoredChanges): void {
    for (const row of written) this.#set(row.slice(0, this.#keyLength), row);
    for (const key of deleted) this.#set(key, null);
  }

  #set(key: Cells, row: Cells | null): void {
    const id = this.#idOf(key);
    const change = { key, row } as Change<Key, Row>;
    this.#changes.set(id, change);
    this.#ofBatch.set(id, change);
  }

  #idOf(row: Cells): string {
    return this.#keyLength === 1 ? String(row[0]) : JSON.stringify(row.slice(0, this.#keyLength));
  }

  #compare(a: Cells, b: Cells): number {
    for (let at = 0; at < this.#keyLength; at += 1) {
      const [left, right] = [a[at], b[at]];
      if (left === right) continue;
      return typeof left === "string" ? compareText(left, String(right)) : Number(left) - Number(right);
    }
    return 0;
  }
}

function storedFormOf(changes: Iterable<Change<Cells, Cells>>): StoredChanges {
  const written: Cells[] = [];
  const deleted: Cells[] = [];
  for (const { key, row } of changes) {
    if (row === null) deleted.push(key);
    else written.push(row);
  }
  return [written, deleted];
}
