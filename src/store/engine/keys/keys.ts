/**
 * The keys and their history: one row per change, identified by key and revision (multi-version concurrency control).
 * Rows are never updated, so a page can be read at one revision while writes continue. A small row may be
 * "delayed": it stays in memory and is written later (`write-behind.ts`). A restart rebuilds it from the log.
 */
import { assert } from "../../../support/assert.ts";
import { revision, leaseId, type ByteString, type Revision } from "../../../support/brand.ts";
import { byteString, asBytes, bytesOf, isAscii, type BytesOrText } from "../../../support/bytes.ts";
import { bytesIn, numberIn, type Sql, type SqlRow, type SqlValue } from "../../../support/storage/sql.ts";
import { settingSpace } from "../../shared/key-space.ts";
import type { Entry } from "../../shared/entry.ts";
import { atRevision, clausesOf, columnOf, namesIn, sizesAtRevision, spanBindings } from "./key-spans.ts";
import type { EntrySelection, KeySpan } from "./key-spans.ts";
import { largeValueBytes, LargeValues } from "./large-values.ts";
import { newestRowsOf } from "./newest-rows.ts";
import { findSparseKeys, type SparseBounds, type SparseKeys } from "./sparse-keys.ts";
import { WaitingRow, WriteBehind, type StorePosition } from "./write-behind.ts";
import type { KeyRow, SizedRow, StoredRow, UnreadEntry } from "./row.ts";

export interface PageBounds {
  readonly limit: number;
  /** The total size of keys and values. The first entry is returned whatever its size. */
  readonly maxBytes: number;
}

export interface ScannedKeys {
  readonly keys: number;
  readonly deleted: number;
}

export type ValueOrder = "=" | "<>" | "<" | ">";

const everything: EntrySelection = {
  sort: { target: "key", descending: false },
  skip: 0,
  keysOnly: false,
  minMod: 0,
  maxMod: 0,
  minCreate: 0,
  maxCreate: 0,
};

export interface Rows<Row> {
  readonly rows: readonly Row[];
  readonly more: boolean;
}

/**
 * Values up to this size are stored in their key's row. Larger ones have their own table (`large-values.ts`), because
 * SQLite reads whole rows to find a key. They are read one by one when a page has space for them.
 */
const inlineBytes = largeValueBytes;
const noBytes = new Uint8Array(0);
const scannedAtOnce = 10_000;
const columnsOfRow = 6;
/** The platform allows at most 100 bound values per statement. */
const rowsAtOnce = 16;
/** The number of keys whose newest row is cached. They take 1 or 2 MB of the 128 MB that an isolate's objects share. */
const rememberedKeys = 4096;
/** The largest value that is cached with its row, in bytes. Reading such a key needs no SQL statement. */
const rememberedBytes = 256;

/** The newest row of a key, with its value if it is cached. The value is null for a deletion. */
interface Newest {
  readonly row: KeyRow;
  readonly value: BytesOrText | null | undefined;
}

const columns = `key, mod, create_revision, version, lease, coalesce(size, length(value)) AS size,
    CASE WHEN length(value) <= ${inlineBytes} THEN value END AS small`;

const keyColumns = "key, mod, create_revision, version, lease, 0 AS size";

const insertWaiting = (rows: number): string =>
  `INSERT OR IGNORE INTO entries (key, mod, create_revision, version, value) VALUES ${Array(rows).fill("(CAST(? AS BLOB), ?, ?, ?, CAST(? AS BLOB))").join()}`;
const insertAllWaiting = insertWaiting(rowsAtOnce);

export class Keys {
  readonly #sql: Sql;
  /** The newest rows of keys that were recently read or written. Most writes are to existing keys. */
  readonly #newest = new Map<ByteString, Newest>();
  /** Rows of the current batch that are not in the table yet. Several are inserted with one statement. */
  #queued: SqlValue[] = [];
  /** The newest row in the table of some keys of the current batch, or null for none. Writing a row of the key removes it. */
  readonly #readAhead = new Map<ByteString, KeyRow | null>();
  readonly #behind: WriteBehind;
  readonly #large: LargeValues;
  /** Counts the writes to the namespace's settings. `NamespaceSettings` reads them again when the count changes. */
  settingsWritten = 0;

  constructor(sql: Sql, exists: boolean) {
    this.#sql = sql;
    this.#large = new LargeValues(sql, exists);
    this.#behind = new WriteBehind(sql, exists, (rows) => {
      for (let at = 0; at < rows.length; at += rowsAtOnce) this.#writeWaiting(rows.slice(at, at + rowsAtOnce));
    });
  }

  /** All rows up to this position of the log are in the table. Null: no row was ever delayed. */
  get written(): StorePosition | null {
    return this.#behind.written;
  }

  /** Adds a delayed row again after a restart. */
  restore(row: WaitingRow): void {
    this.#behind.add(row);
  }

  /** Called after the last `restore`. @param characters the size of the batches that the rows were rebuilt from. */
  restored(now: StorePosition, characters: number): void {
    this.#behind.restored(now, characters);
  }

  /** The newest row of a key, which may be a deletion. */
  newest(key: ByteString): KeyRow | null {
    const remembered = this.#newest.get(key);
    if (remembered !== undefined) return remembered.row;
    const row = this.#newestInTable(key);
    const waiting = this.#behind.newest(key);
    if (row === null || (waiting !== null && waiting.modRevision > row.modRevision)) {
      return waiting === null ? null : this.#remember(key, rowOf(waiting), waiting.held);
    }
    return this.#remember(key, row, undefined);
  }

  #newestInTable(key: ByteString): KeyRow | null {
    const known = this.#readAhead.get(key);
    if (known !== undefined) return known;
    const [row] = this.#sql.all(
      "SELECT mod, create_revision, version, lease FROM entries WHERE key = ? ORDER BY mod DESC LIMIT 1",
      bytesOf(key),
    );
    return row === undefined ? null : keyRow(row);
  }

  /** Prepares `newest` for the keys that a batch will write. One statement for each new key would double its time. */
  readAhead(keys: readonly ByteString[]): void {
    const unknown = keys.filter((key) => !this.#newest.has(key));
    if (unknown.length < 2) return;
    const rows = newestRowsOf(this.#sql, unknown);
    unknown.forEach((key, at) => {
      const row = rows.get(at);
      this.#readAhead.set(key, row === undefined ? null : keyRow(row));
    });
  }

  #remember(key: ByteString, row: KeyRow, value: Newest["value"]): KeyRow {
    if (this.#newest.size >= rememberedKeys) {
      // Rows that are still queued are found only in this cache, so they are written first.
      this.writeQueued();
      this.#newest.clear();
    }
    const isSmall = value === null || (value !== undefined && value.length <= rememberedBytes);
    this.#newest.set(key, { row, value: isSmall ? value : undefined });
    return row;
  }

  /** The row that this revision wrote for the key. It may be a deletion. */
  row(key: ByteString, mod: Revision): KeyRow | null {
    const waiting = this.#behind.find(key, mod);
    if (waiting !== null) return rowOf(waiting);
    this.writeQueued();
    const [row] = this.#sql.all(
      "SELECT mod, create_revision, version, lease FROM entries WHERE key = ? AND mod = ?",
      bytesOf(key),
      mod,
    );
    return row === undefined ? null : keyRow(row);
  }

  value(key: ByteString, mod: Revision): Uint8Array {
    const waiting = this.#behind.find(key, mod);
    if (waiting !== null) return waiting.value ?? noBytes;
    this.writeQueued();
    const [row] = this.#sql.all(
      "SELECT version, value, apart FROM entries WHERE key = ? AND mod = ?",
      bytesOf(key),
      mod,
    );
    assert(row !== undefined, "a key row disappeared within one turn");
    return this.#valueIn(row) ?? noBytes;
  }

  /** The length of `value`, which is not read. */
  valueSize(key: ByteString, mod: Revision): number {
    const waiting = this.#behind.find(key, mod);
    if (waiting !== null) return waiting.value?.length ?? 0;
    this.writeQueued();
    const statement = "SELECT coalesce(size, length(value)) AS size FROM entries WHERE key = ? AND mod = ?";
    const [row] = this.#sql.all(statement, bytesOf(key), mod);
    assert(row !== undefined, "a key row disappeared within one turn");
    return sizeIn(row);
  }

  /** The current value of a key, or null if the key does not exist. A value above `maxBytes` is not read. */
  shortValue(key: ByteString, maxBytes: number): Uint8Array | "long" | null {
    const row = this.newest(key);
    if (row === null || row.version === 0) return null;
    if (this.#newest.get(key)?.value === undefined) {
      this.writeQueued();
      const [long] = this.#sql.all(
        "SELECT 1 AS one FROM entries WHERE key = ? AND mod = ? AND coalesce(size, length(value), 0) > ?",
        ...[bytesOf(key), row.modRevision, maxBytes],
      );
      if (long !== undefined) return "long";
    }
    const value = this.current(key)?.value ?? noBytes;
    return value.length > maxBytes ? "long" : value;
  }

  current(key: ByteString): Entry | null {
    const newest = this.#newest.get(key);
    if (newest?.value !== undefined) return entryOf(key, newest.row, newest.value);
    const found = this.#found(key, Number.MAX_SAFE_INTEGER);
    return found === null ? null : entryOf(key, this.#remember(key, found.row, found.value), found.value);
  }

  at(key: ByteString, at: Revision): Entry | null {
    const newest = this.#newest.get(key);
    if (newest?.value !== undefined && newest.row.modRevision <= at) return entryOf(key, newest.row, newest.value);
    const found = this.#found(key, at);
    return found === null ? null : entryOf(key, found.row, found.value);
  }

  /** The newest row up to a revision, with its value. */
  #found(key: ByteString, upTo: number): { readonly row: KeyRow; readonly value: Uint8Array | null } | null {
    const waiting = this.#behind.newest(key, upTo);
    const isNewest = waiting?.modRevision === upTo || waiting?.modRevision === this.#newest.get(key)?.row.modRevision;
    if (waiting !== null && isNewest) {
      return { row: rowOf(waiting), value: waiting.value };
    }
    this.writeQueued();
    const [row] = this.#sql.all(
      "SELECT mod, create_revision, version, lease, value, apart FROM entries WHERE key = ? AND mod <= ? ORDER BY mod DESC LIMIT 1",
      bytesOf(key),
      upTo,
    );
    if (row === undefined || (waiting !== null && waiting.modRevision > numberIn(row, "mod"))) {
      return waiting === null ? null : { row: rowOf(waiting), value: waiting.value };
    }
    return { row: keyRow(row), value: this.#valueIn(row) };
  }

  /**
   * @param value stored without a copy, because decoders create a separate buffer for each value (`unpackBytes`).
   * @param waits true if the row may be written later, because it can be restored from the batch's row.
   */
  append(key: ByteString, row: KeyRow, value: BytesOrText | null, waits = false): void {
    if (key.startsWith(settingSpace)) this.settingsWritten += 1;
    this.#readAhead.delete(key);
    if (waits) this.#behind.add(new WaitingRow(key, row, value));
    else this.#queue(key, row, value === null ? null : asBytes(value));
    const known = this.#newest.get(key);
    if (known === undefined || known.row.modRevision <= row.modRevision) this.#remember(key, row, value);
    else {
      // A snapshot has repeated an older row. The key leaves the cache, so that the next read uses the table.
      this.writeQueued();
      this.#newest.delete(key);
    }
  }

  #queue(key: ByteString, row: KeyRow, value: Uint8Array | null): void {
    if (value !== null && value.length > inlineBytes) {
      this.#writeLarge(key, row, value);
      return;
    }
    this.#queued.push(bytesOf(key), row.modRevision, row.createRevision, row.version, row.lease, value);
    if (this.#queued.length >= rowsAtOnce * columnsOfRow) this.writeQueued();
  }

  #writeLarge(key: ByteString, { modRevision, createRevision, version, lease }: KeyRow, value: Uint8Array): void {
    this.writeQueued();
    // The row can already exist only if a snapshot repeats it.
    const newest = this.#newest.get(key)?.row.modRevision ?? Infinity;
    if (newest >= modRevision) this.#large.removeOf(key, modRevision);
    this.#sql.all(
      `INSERT OR REPLACE INTO entries (key, mod, create_revision, version, lease, size, apart) VALUES (?, ?, ?, ?, ?, ?, ?)`,
      ...[bytesOf(key), modRevision, createRevision, version, lease, value.length, this.#large.add(value)],
    );
  }

  /** Moves a large value out of its key's row, which must be in the table, into `large_values`. */
  moveValueApart(key: ByteString, mod: Revision): void {
    this.#large.takeFrom(key, mod);
  }

  /** Ends a batch: writes the rows that are not delayed, and decides how many delayed rows are due. */
  endBatch(before: StorePosition, now: StorePosition, characters: number, most: number): void {
    this.#readAhead.clear();
    this.writeQueued();
    this.#behind.endBatch(before, now, characters, most);
  }

  get delayedBytes(): number {
    return this.#behind.bytes;
  }

  writeBehind(): void {
    this.#behind.writeSome();
  }

  writeDelayedDeletions(count: number): boolean {
    return this.#behind.writeDeletions(count);
  }

  mayRest(now: StorePosition, most: number): boolean {
    return this.#behind.mayRest(now, most);
  }

  rest(now: StorePosition, most: number): void {
    this.#behind.rest(now, most);
  }

  /** Writes the queued rows, and the delayed rows of a span (null: of all keys). Called before the table is read. */
  flush(span: KeySpan | null = null): void {
    this.writeQueued();
    this.#behind.writeAll(span);
  }

  /** Writes all delayed rows. A restart then restores nothing up to `now`, so older rows and batches may be removed. */
  settle(now: StorePosition): void {
    this.writeQueued();
    this.#behind.settle(now);
  }

  /** Writes the rows of the current batch that are not delayed. */
  writeQueued(): void {
    if (this.#queued.length === 0) return;
    const values = this.#queued;
    this.#queued = [];
    const rows = Array(values.length / columnsOfRow).fill("(?, ?, ?, ?, ?, ?)");
    this.#sql.all(
      `INSERT OR REPLACE INTO entries (key, mod, create_revision, version, lease, value) VALUES ${rows.join()}`,
      ...values,
    );
  }

  /**
   * Inserts delayed rows. A row that exists was written before a restart and is identical, so it is ignored. OR REPLACE
   * would write every page again, because SQLite keeps copies of the pages for a statement that may fail half-way.
   */
  #writeWaiting(rows: readonly WaitingRow[]): void {
    const values: SqlValue[] = [];
    for (const { key, modRevision, createRevision, version, held } of rows) {
      this.#readAhead.delete(key);
      values.push(isAscii(key) ? key : bytesOf(key), modRevision, createRevision, version, held);
    }
    this.#sql.all(rows.length === rowsAtOnce ? insertAllWaiting : insertWaiting(rows.length), ...values);
  }

  /** Deletes one row of a key. The row must be in the table, not delayed. */
  remove(key: ByteString, mod: Revision): void {
    this.writeQueued();
    if (this.#newest.get(key)?.row.modRevision === mod) this.#newest.delete(key);
    this.#readAhead.delete(key);
    this.#large.removeOf(key, mod);
    this.#sql.all("DELETE FROM entries WHERE key = ? AND mod = ?", bytesOf(key), mod);
  }

  page(span: KeySpan, at: Revision, bounds: PageBounds, selection: EntrySelection = everything): Rows<Entry> {
    this.flush(span);
    return this.#bounded(this.#select(span, at, bounds.limit + 1, selection), bounds, (row) => {
      const key = byteString(bytesIn(row, "key"));
      return { key, ...keyRow(row), value: selection.keysOnly ? noBytes : this.#valueOf(key, row) };
    });
  }

  findSparse(span: KeySpan, at: Revision, bounds: SparseBounds): SparseKeys {
    this.flush(span);
    return findSparseKeys(this.#sql, span, at, bounds);
  }

  /** The newest delayed row of each key of a span, in reverse order. Null if one of them is a deletion. */
  delayedEntries(span: KeySpan): Entry[] | null {
    const entries = this.#behind.newestWithin(span).map((row) => entryOf(row.key, rowOf(row), row.held));
    return entries.every((entry) => entry !== null) ? entries : null;
  }

  /** True if the table has a row of the key from this revision on. Ignores delayed rows. */
  hasStoredRowSince(key: ByteString, mod: Revision): boolean {
    return (
      this.#sql.all("SELECT 1 AS one FROM entries WHERE key = ? AND mod >= ? LIMIT 1", bytesOf(key), mod).length > 0
    );
  }

  /** The first entries of a span in the table. Ignores delayed rows. */
  storedEntries(span: KeySpan, at: Revision, atMost: number): readonly UnreadEntry[] {
    return this.#select(span, at, atMost, everything).map((row) => {
      const [key, found] = [byteString(bytesIn(row, "key")), keyRow(row)];
      const read = (): Entry => ({ key, ...found, value: this.#valueOf(key, row) });
      return { key, modRevision: found.modRevision, size: sizeIn(row), read };
    });
  }

  #select(span: KeySpan, at: Revision, atMost: number, selection: EntrySelection): readonly SqlRow[] {
    return this.#sql.all(
      `${namesIn(span)} SELECT ${selection.keysOnly ? keyColumns : columns} ${atRevision}${clausesOf(selection)} LIMIT ? + 0 OFFSET ?`,
      ...spanBindings(span),
      at,
      atMost,
      selection.skip,
    );
  }

  /** The first keys of a span, deleted ones included. Reads no value. */
  sizes(span: KeySpan, at: Revision, atMost: number): readonly SizedRow[] {
    this.flush(span);
    const rows = this.#sql.all(`${namesIn(span)} ${sizesAtRevision}`, ...spanBindings(span), atMost, at);
    return rows.map((row) => ({ key: byteString(bytesIn(row, "name")), ...keyRow(row), size: sizeIn(row) }));
  }

  /** The number of entries in a page of at most `atMost`, and the size of their keys and values. Reads no value. */
  measure(
    span: KeySpan,
    at: Revision,
    atMost: number,
    selection: EntrySelection = everything,
  ): { readonly keys: number; readonly bytes: number } {
    this.flush(span);
    const size = selection.keysOnly
      ? "length(entries.key)"
      : "length(entries.key) + coalesce(entries.size, length(entries.value), 0)";
    const [row] = this.#sql.all(
      `${namesIn(span)} SELECT count(*) AS n, coalesce(sum(size), 0) AS bytes
         FROM (SELECT ${size} AS size ${atRevision}${clausesOf(selection)} LIMIT ? + 0)`,
      ...spanBindings(span),
      at,
      atMost,
    );
    return row === undefined ? { keys: 0, bytes: 0 } : { keys: numberIn(row, "n"), bytes: numberIn(row, "bytes") };
  }

  /**
   * True if every value of a span, at a revision, has this order relative to `value`. The database compares them, so
   * none is copied. Values of another length are not read to find that they differ.
   */
  allCompare(span: KeySpan, at: Revision, order: ValueOrder, value: Uint8Array): boolean {
    this.flush(span);
    const equals = `CASE WHEN coalesce(entries.size, length(entries.value), 0) = ? THEN ${columnOf.value} = ? ELSE 0 END`;
    const holds = { "=": equals, "<>": `NOT (${equals})`, "<": `${columnOf.value} < ?`, ">": `${columnOf.value} > ?` };
    const bindings = order === "=" || order === "<>" ? [value.length, value] : [value];
    const rows = this.#sql.all(
      `${namesIn(span)} SELECT 1 AS one ${atRevision} AND NOT (${holds[order]}) LIMIT 1`,
      ...spanBindings(span),
      at,
      ...bindings,
    );
    return rows.length === 0;
  }

  count(span: KeySpan, at: Revision, atMost: number): number {
    return this.scan(span, at, atMost).keys;
  }

  /**
   * Counts the keys of a span up to `atMost`, and the keys that are skipped because they do not exist at the revision.
   * @param deletedAtMost counting ends once more keys than this were skipped.
   */
  scan(span: KeySpan, at: Revision, atMost: number, deletedAtMost = Infinity): ScannedKeys {
    this.flush(span);
    let [keys, deleted] = [0, 0];
    for (let rest = span; keys < atMost && deleted <= deletedAtMost;) {
      // The more deleted keys were found, the more keys the next statement examines, so few statements are needed.
      const step = Math.max(atMost - keys, Math.min(deleted, scannedAtOnce));
      const part = this.countPart(rest, at, step);
      keys += part.keys;
      deleted += part.deleted;
      if (part.last === null) break;
      rest = { ...span, from: part.last, exclusive: true };
    }
    return { keys: Math.min(keys, atMost), deleted };
  }

  /** Counts among the first `size` keys of a span, deleted ones included. `last` is null if the span has fewer. */
  countPart(span: KeySpan, at: Revision, size: number): ScannedKeys & { readonly last: ByteString | null } {
    this.flush(span);
    const [row] = this.#sql.all(
      `${namesIn(span)} SELECT count(*) AS n, max(name) AS last,
           total((SELECT version FROM entries WHERE key = name AND mod <= ? ORDER BY mod DESC LIMIT 1) > 0) AS living
         FROM (SELECT name FROM names WHERE name IS NOT NULL LIMIT ? + 0)`,
      ...spanBindings(span),
      at,
      size,
    );
    assert(row !== undefined, "a count has a row");
    const [all, keys] = [numberIn(row, "n"), numberIn(row, "living")];
    return { keys, deleted: all - keys, last: all < size ? null : byteString(bytesIn(row, "last")) };
  }

  /** The number of the first keys of a span, deleted ones included, and the last of them. Null if there are none. */
  first(span: KeySpan, atMost: number): { readonly keys: number; readonly last: ByteString } | null {
    this.flush(span);
    const [row] = this.#sql.all(
      `${namesIn(span)} SELECT count(name) AS n, max(name) AS last FROM (SELECT name FROM names LIMIT ? + 0)`,
      ...spanBindings(span),
      atMost,
    );
    assert(row !== undefined, "a count has a row");
    const keys = numberIn(row, "n");
    return keys === 0 ? null : { keys, last: byteString(bytesIn(row, "last")) };
  }

  /**
   * The span's `count`-th key in the table or its `count`-th delayed key, whichever comes first. Deleted keys count.
   * Null if neither exists. Writes no delayed rows.
   */
  nthKey(span: KeySpan, count: number): ByteString | null {
    const [row] = this.#sql.all(
      `${namesIn(span)} SELECT name FROM names WHERE name IS NOT NULL LIMIT 1 OFFSET ?`,
      ...spanBindings(span),
      count - 1,
    );
    // In a damaged row, the key may be text instead of bytes.
    const stored = row?.["name"] instanceof Uint8Array ? byteString(row["name"]) : null;
    return this.#behind.nthKey({ ...span, until: stored ?? span.until }, count) ?? stored;
  }

  /** The newest stored change, or deletion, among the first keys of a span. `mod` is 0 if there is none. */
  lastChange(span: KeySpan, atMost: number): { readonly mod: Revision; readonly keys: number } {
    this.flush(span);
    const newest = "SELECT mod FROM entries WHERE key = name ORDER BY mod DESC LIMIT 1";
    const [row] = this.#sql.all(
      `${namesIn(span)} SELECT coalesce(max((${newest})), 0) AS mod, count(name) AS n FROM (SELECT name FROM names LIMIT ? + 0)`,
      ...spanBindings(span),
      atMost,
    );
    assert(row !== undefined, "a count has a row");
    return { mod: revision(numberIn(row, "mod")), keys: numberIn(row, "n") };
  }

  /** The newest change among the last `rows` rows of a span that has an end, deletions included. 0 if it has none. */
  lastChangeAtEnd(span: KeySpan & { readonly until: ByteString }, rows: number): Revision {
    this.flush(span);
    const [row] = this.#sql.all(
      `SELECT coalesce(max(mod), 0) AS mod
       FROM (SELECT mod FROM entries WHERE key >= ? AND key < ? ORDER BY key DESC LIMIT ? + 0)`,
      bytesOf(span.from),
      bytesOf(span.until),
      rows,
    );
    assert(row !== undefined, "a maximum has a row");
    return revision(numberIn(row, "mod"));
  }

  /** All rows up to one revision, history included, ordered by key and revision, from a position on. */
  history(
    from: { readonly key: ByteString; readonly mod: number },
    upTo: Revision,
    bounds: PageBounds,
  ): Rows<StoredRow> {
    this.flush();
    const rows = this.#sql.all(
      `SELECT ${columns} FROM entries WHERE (key, mod) >= (?, ?) AND mod <= ? ORDER BY key, mod LIMIT ? + 0`,
      bytesOf(from.key),
      from.mod,
      upTo,
      bounds.limit + 1,
    );
    return this.#bounded(rows, bounds, (row) => {
      const key = byteString(bytesIn(row, "key"));
      const found = keyRow(row);
      return { key, ...found, value: found.version === 0 ? null : this.#valueOf(key, row) };
    });
  }

  #bounded<Row>(rows: readonly SqlRow[], bounds: PageBounds, read: (row: SqlRow) => Row): Rows<Row> {
    const taken: Row[] = [];
    let bytes = 0;
    for (const row of rows) {
      bytes += bytesIn(row, "key").length + sizeIn(row);
      if (taken.length > 0 && (taken.length === bounds.limit || bytes > bounds.maxBytes)) break;
      taken.push(read(row));
    }
    return { rows: taken, more: taken.length < rows.length };
  }

  /** Null for a deletion. */
  #valueIn(row: SqlRow): Uint8Array | null {
    if (row["version"] === 0) return null;
    if (row["apart"] !== null) return this.#large.value(numberIn(row, "apart"));
    return row["value"] === null ? noBytes : bytesIn(row, "value");
  }

  #valueOf(key: ByteString, row: SqlRow): Uint8Array {
    const size = sizeIn(row);
    if (size === 0) return noBytes;
    return size <= inlineBytes ? bytesIn(row, "small") : this.value(key, revision(numberIn(row, "mod")));
  }
}

/** Some drivers bind empty bytes as NULL, so both mean an empty value. Only `version` marks a deletion. */
const sizeIn = (row: SqlRow): number => (row["size"] === null ? 0 : numberIn(row, "size"));

const rowOf = ({ modRevision, createRevision, version, lease }: StoredRow): KeyRow => ({
  modRevision,
  createRevision,
  version,
  lease,
});

const entryOf = (key: ByteString, row: KeyRow, value: BytesOrText | null): Entry | null =>
  value === null ? null : { key, ...row, value: asBytes(value) };

function keyRow(row: SqlRow): KeyRow {
  const lease = row["lease"];
  return {
    modRevision: revision(numberIn(row, "mod")),
    createRevision: revision(numberIn(row, "create_revision")),
    version: numberIn(row, "version"),
    lease: typeof lease === "string" ? leaseId(lease) : null,
  };
}
