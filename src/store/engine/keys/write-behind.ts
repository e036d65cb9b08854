/**
 * Delays the key rows of small puts without a lease, and of keys that expire together. Their data is already in the
 * stored batch of the log, so a key row can wait until it is written together with others on the same SQLite page. After
 * a restart, missing rows are restored from the batches (SPEC L9). Rows are written in key order, a few after each
 * batch, so no write waits for all of them.
 *
 * The price is memory, and a slower first read after a crash (`npm run bench -- memory` and `growth`). Random keys in a
 * large store gain little.
 */
import { revision, slot, type ByteString, type Revision, type Slot } from "../../../support/brand.ts";
import { asBytes, textMemory, textOf, type BytesOrText } from "../../../support/bytes.ts";
import { textIn, type Sql } from "../../../support/storage/sql.ts";
import type { KeySpan } from "./key-spans.ts";
import type { KeyRow, StoredRow } from "./row.ts";

/** A delayed row. There are many of them, so a value that is text is kept as text. */
export class WaitingRow implements StoredRow {
  readonly key: ByteString;
  readonly modRevision: Revision;
  readonly createRevision: Revision;
  readonly version: number;
  /** Null for a deletion. */
  readonly held: BytesOrText | null;

  constructor(
    key: ByteString,
    { modRevision, createRevision, version }: Omit<KeyRow, "lease">,
    value: BytesOrText | null,
  ) {
    this.key = key;
    this.modRevision = modRevision;
    this.createRevision = createRevision;
    this.version = version;
    this.held = value === null || typeof value === "string" ? value : (textOf(value) ?? value);
  }

  /** Rows of keys with a lease are never delayed. */
  get lease(): null {
    return null;
  }

  get value(): Uint8Array | null {
    return this.held === null ? null : asBytes(this.held);
  }
}

export interface StorePosition {
  readonly slot: Slot;
  readonly revision: Revision;
}

/** After a batch, `leavingShare` delayed rows are written for each new one, and at least `leavingLeast`. */
const leavingShare = 2;
const leavingLeast = 64;

/** Writing also begins when a restart would have to read this many batches, as a share of the limit of delayed rows. */
const slotShare = 1 / 16;

/** Writing also begins when the batches that a restart would have to read exceed this many characters. */
const mostCharacters = 16 * 1024 * 1024;

/**
 * An idle replica writes `restingShare` of the limit of delayed rows at a time. Below `restingLeast` of the limit it
 * writes none, because a restart restores so few rows quickly.
 */
const restingShare = 1 / 8;
const restingLeast = 1 / 256;

/** The memory of a delayed row besides its key and value, in bytes: an estimate. */
const rowBytes = 128;

const sizeOf = ({ key, held }: WaitingRow): number =>
  rowBytes + key.length + (typeof held === "string" ? textMemory(held) : (held?.length ?? 0));

export class WriteBehind {
  readonly #sql: Sql;
  readonly #write: (rows: readonly WaitingRow[]) => void;
  /** Delayed rows by key, the oldest of each key first. */
  readonly #rows = new Map<ByteString, WaitingRow[]>();
  /** The smallest and the largest key with delayed rows. */
  #bounds: readonly [ByteString, ByteString] | null = null;
  #added = 0;
  #bytes = 0;
  #deletions = 0;
  /** The size of the batches that a restart would read. */
  #characters = 0;
  /** The store's position after the restart, while restored rows may still be missing in the table. */
  #restored: { readonly upTo: StorePosition; readonly characters: number } | null = null;
  /** All rows up to this position are durably in the table. Null while no row was ever delayed. */
  #written: StorePosition | null;
  /** The keys whose rows are being written, in reverse order, and the position that is reached when they are done. */
  #leaving: { readonly keys: ByteString[]; readonly upTo: StorePosition } | null = null;
  /** The number of rows that may be written now. */
  #due = 0;

  /** @param write inserts rows into the table at once. */
  constructor(sql: Sql, exists: boolean, write: (rows: readonly WaitingRow[]) => void) {
    this.#sql = sql;
    this.#write = write;
    this.#written = exists ? readMark(sql) : null;
  }

  /** Rows above this position may be missing in the table. Null: none are. */
  get written(): StorePosition | null {
    return this.#written;
  }

  get bytes(): number {
    return this.#bytes;
  }

  add(row: WaitingRow): void {
    this.#bytes += sizeOf(row);
    this.#added += 1;
    if (row.held === null) this.#deletions += 1;
    const { key } = row;
    const known = this.#rows.get(key);
    if (known !== undefined) {
      known.push(row);
      return;
    }
    this.#rows.set(key, [row]);
    const [low, high] = this.#bounds ?? [key, key];
    if (this.#bounds === null || key < low || key > high)
      this.#bounds = [key < low ? key : low, key > high ? key : high];
  }

  newest(key: ByteString, upTo: number = Infinity): WaitingRow | null {
    const waiting = this.#rows.get(key) ?? [];
    // A binary search, because a busy key may have tens of thousands of delayed rows, and each watcher reads them.
    let [low, high] = [0, waiting.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((waiting[middle]?.modRevision ?? Infinity) <= upTo) low = middle + 1;
      else high = middle;
    }
    return waiting[low - 1] ?? null;
  }

  find(key: ByteString, mod: Revision): WaitingRow | null {
    const row = this.newest(key, mod);
    return row?.modRevision === mod ? row : null;
  }

  /** Called after the delayed rows were restored. @param characters as in `endBatch`. */
  restored(now: StorePosition, characters: number): void {
    this.#characters = characters;
    if (this.#rows.size > 0) this.#restored = { upTo: now, characters };
  }

  /** Decides how many rows are due. `characters` is the size of the batch. Writing begins at `most` delayed rows. */
  endBatch(before: StorePosition, now: StorePosition, characters: number, most: number): void {
    const added = this.#added;
    this.#added = 0;
    this.#characters += characters;
    if (this.#written === null) {
      if (added === 0) return;
      this.#mark(before);
    }
    const { slot: at, revision: to } = this.#written ?? before;
    const isMuch = now.revision - to >= most || now.slot - at >= slotShare * most || this.#characters > mostCharacters;
    if (this.#leaving === null && isMuch) this.#leave(now);
    if (this.#leaving !== null) this.#due += Math.max(leavingLeast, leavingShare * added);
  }

  #leave(upTo: StorePosition): void {
    this.#leaving = { keys: this.#keysWithin(null), upTo };
    this.#characters = 0;
  }

  /** The key at this position among the delayed keys of a span, counted from 1. Null if there are fewer. */
  nthKey(span: KeySpan, count: number): ByteString | null {
    return this.#keysWithin(span).at(-count) ?? null;
  }

  /** The newest delayed row of each key of a span, in reverse order. */
  newestWithin(span: KeySpan): WaitingRow[] {
    const keys = this.#keysWithin(span).filter((key) => !span.exclusive || key !== span.from);
    return keys.flatMap((key) => this.newest(key) ?? []);
  }

  /** The keys of a span, or all, in reverse order. */
  #keysWithin(span: KeySpan | null): ByteString[] {
    const keys = span === null ? [...this.#rows.keys()] : [...this.#rows.keys()].filter((key) => isWithin(key, span));
    return keys.toSorted().reverse();
  }

  /** True if so many rows are delayed that an idle replica should write them. @param most as in `endBatch`. */
  mayRest(now: StorePosition, most: number): boolean {
    return this.#written !== null && now.revision - this.#written.revision >= Math.max(1, restingLeast * most);
  }

  /** Writes some of the delayed rows while the replica is idle. */
  rest(now: StorePosition, most: number): void {
    if (!this.mayRest(now, most)) return;
    if (this.#leaving === null) this.#leave(now);
    this.#due = Math.max(this.#due, Math.ceil(restingShare * most));
    this.writeSome();
  }

  /** Writes as many delayed rows as have become due since the last call. */
  writeSome(): void {
    const most = this.#due;
    this.#due = 0;
    if (this.#leaving === null || most === 0) return;
    this.#writeOf(this.#leaving.keys, most);
    if (this.#leaving.keys.length > 0) return;
    this.#mark(this.#leaving.upTo);
    this.#leaving = null;
  }

  #writeOf(keys: ByteString[], most: number): void {
    const rows: WaitingRow[] = [];
    while (rows.length < most) {
      const key = keys.pop();
      if (key === undefined) break;
      const waiting = this.#rows.get(key) ?? [];
      const room = most - rows.length;
      for (const row of waiting.slice(0, room)) rows.push(row);
      this.#rows.delete(key);
      if (waiting.length <= room) continue;
      // For a key with many rows, the oldest are written first.
      this.#rows.set(key, waiting.slice(room));
      keys.push(key);
    }
    for (const row of rows) {
      this.#bytes -= sizeOf(row);
      if (row.held === null) this.#deletions -= 1;
    }
    if (this.#rows.size === 0) this.#bounds = null;
    if (rows.length > 0) this.#write(rows);
  }

  /** Writes the delayed rows of a span, or all, before the table is read. */
  writeAll(span: KeySpan | null = null): void {
    if (this.#bounds !== null && (span === null || mayHold(this.#bounds, span))) {
      const keys = this.#keysWithin(span);
      if (keys.length > 0) this.#writeOf(keys, Infinity);
    }
    if (this.#restored === null || this.#rows.size > 0) return;
    // Records that the restored rows are written. Otherwise a read-only namespace would rewrite them at each restart.
    this.#characters = Math.max(0, this.#characters - this.#restored.characters);
    this.#mark(this.#restored.upTo);
  }

  /** Writes this many rows, if more deletions than that are delayed. @returns false if it wrote none. */
  writeDeletions(count: number): boolean {
    if (this.#deletions <= count) return false;
    this.#writeOf(this.#keysWithin(null), count);
    return true;
  }

  /** Writes all rows. Rows up to this position will not be restored again. */
  settle(now: StorePosition): void {
    this.writeAll();
    if (this.#written === null) return;
    this.#leaving = null;
    this.#characters = 0;
    this.#mark(now);
  }

  #mark(written: StorePosition): void {
    this.#written = written;
    this.#restored = null;
    const value = JSON.stringify([written.slot, written.revision]);
    this.#sql.all("INSERT OR REPLACE INTO store_meta (name, value) VALUES ('written', ?)", value);
  }
}

/** Ignores `exclusive`, so it may accept the key `from` although the span excludes it. */
const isWithin = (key: ByteString, { from, until }: KeySpan): boolean => key >= from && (until === null || key < until);

const mayHold = ([low, high]: readonly [ByteString, ByteString], { from, until }: KeySpan): boolean =>
  high >= from && (until === null || low < until);

function readMark(sql: Sql): StorePosition | null {
  const [row] = sql.all("SELECT value FROM store_meta WHERE name = 'written'");
  if (row === undefined) return null;
  const [at, to] = JSON.parse(textIn(row, "value")) as readonly [number, number];
  return { slot: slot(at), revision: revision(to) };
}
