/**
 * The table `job_rows`: one mutable row for each job, and for the other records that a job's life changes. The rows have
 * no history. Below semantics 4, these records are keys with the same names. Such a key is read until its record changes,
 * and is then replaced by a row (SPEC J26). The small records of runs and schedules are keys below semantics 8 and in
 * backups, and are converted likewise (J89). Reads do not depend on the cache (SPEC L3).
 */
import { revision, type ByteString, type Revision } from "../../../support/brand.ts";
import { byteString, bytesOf, prefixEnd, utf8, type BytesOrText } from "../../../support/bytes.ts";
import { bytesIn, numberIn, textIn } from "../../../support/storage/sql.ts";
import type { PendingRows } from "../../engine/pending/pending-rows.ts";
import type { AppliedSemantics } from "../../engine/meta/applied-semantics.ts";
import { isOfRunOrSchedule, isRowKey, jobSpaceOf } from "../../shared/key-space.ts";
import type { Entry } from "../../shared/entry.ts";
import { logSemantics } from "../../shared/semantics.ts";
import type { KeySpan } from "../../engine/keys/key-spans.ts";
import type { Keys, Rows } from "../../engine/keys/keys.ts";
import { spanOf } from "../../engine/keys/listing.ts";
import { allOf } from "../../engine/keys/ranges.ts";
import { wholeEntry } from "./large-fields.ts";
import { storedText } from "./record.ts";
import { ReplacedRows } from "./replaced-rows.ts";
import { hasReferences, withSharedTexts } from "./shared-texts.ts";

export interface JobRow {
  readonly key: ByteString;
  /** The revision of the last change. */
  readonly mod: Revision;
  readonly value: string;
}

export const entryOfRow = ({ key, mod, value }: JobRow): Entry => ({
  key,
  value: utf8(value),
  createRevision: mod,
  modRevision: mod,
  version: 1,
  lease: null,
});

export type BeforeRowChange = (row: JobRow) => void;

/** The size of the cache in characters, and what an entry counts besides its text. */
const cachedCharacters = 2 * 1024 * 1024;
const entryCharacters = 128;
const mostReadAhead = 128;
const newest = revision(Number.MAX_SAFE_INTEGER);

export class JobRows {
  /** One listener for each open snapshot. */
  readonly listeners = new Set<BeforeRowChange>();
  readonly replaced: ReplacedRows;
  readonly #sql: PendingRows;
  readonly #keys: Keys;
  readonly #semantics: AppliedSemantics;
  /** Null: there is no such row. */
  readonly #cache = new Map<ByteString, JobRow | null>();
  #characters = 0;
  readonly #changed = new Set<ByteString>();
  /** Rows that were read ahead and not used yet, and how many were used since the last statement. */
  readonly #unused = new Set<ByteString>();
  #used = 0;
  /** Caches `mayHaveKeys` by prefix. Once rows are in use, each new key is reported to `noteKey`. */
  readonly #hasKeys = new Map<string, boolean>();

  constructor(sql: PendingRows, keys: Keys, semantics: AppliedSemantics, current: Revision = revision(0)) {
    this.replaced = new ReplacedRows(current);
    this.#sql = sql;
    this.#keys = keys;
    this.#semantics = semantics;
  }

  /** True once the log has semantics 4. The table is empty until then. */
  get isInUse(): boolean {
    return this.#semantics.newest >= logSemantics.jobRows;
  }

  /** True if a change of this key is stored as a row, unless it is a large record of a run or schedule. */
  holds(key: ByteString): boolean {
    if (isOfRunOrSchedule(key)) return this.#semantics.newest >= logSemantics.rulesOf050;
    return isRowKey(key) && this.isInUse;
  }

  /** False if no ordinary key has this key's two-byte prefix. Callers then save a lookup among the keys. */
  mayHaveKeys(key: ByteString): boolean {
    const prefix = key.slice(0, 2) as ByteString;
    return this.#hasKeys.getOrInsertComputed(prefix, () => this.#keys.first(spanOf(prefix), 1) !== null);
  }

  noteKey(key: ByteString): void {
    this.#hasKeys.set(key.slice(0, 2), true);
  }

  // --- rows and keys as one ---

  /** The stored value under a key, whether it is a row or an ordinary key. */
  value(key: ByteString): string | Uint8Array | null {
    return (this.holds(key) ? (this.row(key) ?? this.#earlier(key)) : this.#keys.current(key))?.value ?? null;
  }

  /** The current entry under a key, whether a row or an ordinary key. A job's record has all fields but large data. */
  entry(key: ByteString): Entry | null {
    if (!this.holds(key)) return this.#withSharedTexts(this.#keys.current(key));
    const row = this.row(key);
    return row === null ? this.#earlier(key) : this.#entryOf(row);
  }

  /** One page of the current entries with a prefix. The prefix must be that of one kind of row (`holds`). */
  page(prefix: ByteString, after: ByteString | undefined, limit: number, maxBytes: number): Rows<Entry> {
    const keys = this.keysAfter(prefix, after, limit + 1);
    const rows: Entry[] = [];
    let bytes = 0;
    for (const key of keys.slice(0, limit)) {
      const entry = this.entry(key);
      bytes += key.length + (entry?.value.length ?? 0);
      if (rows.length > 0 && bytes > maxBytes) break;
      if (entry !== null) rows.push(entry);
    }
    return { rows, more: rows.length < keys.length };
  }

  /** The next keys with a prefix, in order, from both rows and ordinary keys. */
  keysAfter(prefix: ByteString, after: ByteString | undefined, limit: number): readonly ByteString[] {
    const span = spanOf(prefix, after);
    if (!this.holds(prefix)) return this.#keysIn(span, limit);
    this.flush();
    const scan = this.#sql.jobRows.scan(([key]) => isInSpan(span, key), limit);
    const stored = this.#sql.unmerged
      .all(
        `SELECT key FROM job_rows WHERE ${inSpan(span)} ORDER BY key LIMIT ? + 0`,
        ...boundsOf(span),
        scan.rowsToRead,
      )
      .map((row) => [byteString(bytesIn(row, "key"))] as const);
    const own = scan.merge(stored).map(([key]) => key);
    if (!this.mayHaveKeys(prefix)) return own;
    // The search ends at the last row found, so that it does not pass over all deleted keys of the span.
    const earlier = this.#keysIn({ ...span, until: own[limit - 1] ?? span.until }, limit);
    return [...own, ...earlier].toSorted().slice(0, limit);
  }

  /** The last entries with a prefix before a key, the last one first, from both rows and ordinary keys. */
  valuesBefore(
    prefix: ByteString,
    until: ByteString,
    limit: number,
  ): readonly { readonly key: ByteString; readonly value: BytesOrText }[] {
    const span = { ...spanOf(prefix), until };
    this.flush();
    const own = this.#sql
      .all(
        `SELECT key, value FROM job_rows WHERE ${inSpan(span)} ORDER BY key DESC LIMIT ? + 0`,
        ...boundsOf(span),
        limit,
      )
      .map((row) => ({ key: byteString(bytesIn(row, "key")), value: textIn(row, "value") }));
    if (this.holds(prefix) && !this.mayHaveKeys(prefix)) return own;
    const backwards = { ...keysOnly, sort: { ...keysOnly.sort, descending: true } };
    const earlier = this.#keys
      .page({ ...span, from: own[limit - 1]?.key ?? span.from }, newest, { limit, maxBytes: Infinity }, backwards)
      .rows.map(({ key }) => ({ key, value: this.value(key) ?? "{}" }));
    return [...own, ...earlier].toSorted((a, b) => (a.key < b.key ? 1 : -1)).slice(0, limit);
  }

  #keysIn(span: KeySpan, limit: number): readonly ByteString[] {
    return this.#keys.page(span, newest, { limit, maxBytes: Infinity }, keysOnly).rows.map(({ key }) => key);
  }

  #earlier(key: ByteString): Entry | null {
    return this.mayHaveKeys(key) ? this.#keys.current(key) : null;
  }

  #withSharedTexts(entry: Entry | null): Entry | null {
    if (entry === null || jobSpaceOf(entry.key) !== "job-data" || !hasReferences(entry.value)) return entry;
    return { ...entry, value: utf8(withSharedTexts((key) => this.value(key), storedText(entry.value))) };
  }

  #entryOf({ key, mod, value }: JobRow): Entry {
    const whole = wholeEntry((other) => this.value(other), key, value);
    return entryOfRow({ key, mod, value: whole });
  }

  // --- rows ---

  /** Reads one row, and caches the next ones, as jobs are mostly used in key order. More hits make it read further. */
  row(key: ByteString): JobRow | null {
    const cached = this.#cache.get(key);
    if (cached !== undefined) {
      if (this.#unused.delete(key)) this.#used += 1;
      return cached;
    }
    this.#makeRoom();
    const prefix = key.slice(0, key.indexOf("\0") + 1 || key.length) as ByteString;
    const span = { from: key, exclusive: false, until: prefixEnd(prefix) };
    const limit = Math.min(mostReadAhead, 2 + 4 * this.#used);
    const rows = this.#select(span, limit, jobSpaceOf(key) === "job" && prefix.endsWith("\0") ? prefix : null);
    this.#used = 0;
    for (const row of rows) {
      // A cached row is kept, because it may have changes that are not written yet.
      if (this.#cache.has(row.key)) continue;
      this.#remember(row.key, row);
      if (row.key !== key) this.#unused.add(row.key);
    }
    if (rows[0]?.key !== key) this.#remember(key, null);
    return this.#cache.get(key) ?? null;
  }

  rowsIn(span: KeySpan, limit: number): readonly JobRow[] {
    this.flush();
    return this.#select(span, limit);
  }

  /** Replaces or deletes a row, which the next `flush` writes. @param before the current row, from `row`. */
  set(key: ByteString, before: JobRow | null, after: JobRow | null): void {
    if (before !== null) for (const listener of this.listeners) listener(before);
    this.#makeRoom();
    this.#remember(key, after);
    this.#changed.add(key);
  }

  /** Writes each changed row once, however often it has changed. */
  flush(): void {
    if (this.#changed.size === 0) return;
    const written: (readonly [ByteString, Revision, string])[] = [];
    const deleted: (readonly [ByteString])[] = [];
    for (const key of this.#changed) {
      const row = this.#cache.get(key);
      if (row) written.push([key, row.mod, row.value]);
      else deleted.push([key]);
    }
    this.#changed.clear();
    this.#sql.jobRows.put(written);
    this.#sql.jobRows.delete(deleted);
  }

  /** @param ofJobs the prefix if the span has the jobs of one queue. The platform returns their names faster as text. */
  #select(span: KeySpan, limit: number, ofJobs: ByteString | null = null): readonly JobRow[] {
    const first = ofJobs === null ? "key" : `CAST(substr(key, ${ofJobs.length + 1}) AS TEXT) AS name`;
    const statement = `SELECT ${first}, mod, value FROM job_rows WHERE ${inSpan(span)} ORDER BY key LIMIT ? + 0`;
    const scan = this.#sql.jobRows.scan(([key]) => isInSpan(span, key), limit);
    const stored = this.#sql.unmerged.all(statement, ...boundsOf(span), scan.rowsToRead).map((row) => {
      const key = ofJobs === null ? byteString(bytesIn(row, "key")) : ((ofJobs + textIn(row, "name")) as ByteString);
      return [key, revision(numberIn(row, "mod")), textIn(row, "value")] as const;
    });
    return scan.merge(stored).map(([key, mod, value]) => ({ key, mod, value }));
  }

  #remember(key: ByteString, row: JobRow | null): void {
    const before = this.#cache.get(key);
    this.#characters += before === undefined ? entryCharacters + key.length : -(before?.value.length ?? 0);
    this.#characters += row?.value.length ?? 0;
    this.#cache.set(key, row);
  }

  #makeRoom(): void {
    if (this.#characters < cachedCharacters) return;
    this.flush();
    this.#cache.clear();
    this.#unused.clear();
    this.#characters = 0;
  }
}

const keysOnly = { ...allOf({ key: "" as ByteString, end: null }), skip: 0, keysOnly: true };

const inSpan = ({ exclusive, until }: KeySpan): string =>
  `key ${exclusive ? ">" : ">="} ?${until === null ? "" : " AND key < ?"}`;
const isInSpan = ({ from, exclusive, until }: KeySpan, key: ByteString): boolean =>
  (exclusive ? key > from : key >= from) && (until === null || key < until);
const boundsOf = ({ from, until }: KeySpan): readonly Uint8Array[] =>
  (until === null ? [from] : [from, until]).map(bytesOf);
