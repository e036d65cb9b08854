/**
 * Reads one key or a range of keys at one revision: sorted, bounded or counted. Transactions read within one command,
 * and queries page by page. At most one page is in memory.
 */
import { revision, type ByteString, type Revision } from "../../../support/brand.ts";
import { limits } from "../../../support/limits.ts";
import type { Entry } from "../../shared/entry.ts";
import type { KeySpan } from "./key-spans.ts";
import type { Keys, PageBounds, ScannedKeys, ValueOrder } from "./keys.ts";
import type { KeyRow, SizedRow } from "./row.ts";
import type { KeyRange, RangeQuery, RangeResult } from "../../shared/transaction.ts";

/** The position at which a page continues. In key order it is a key, which stays correct if earlier keys change. */
export interface RangePosition {
  readonly after: ByteString | null;
  /** For any order other than key order: the number of entries that were already returned. */
  readonly skip: number;
}

/** The first keys of a range. The work to read them is limited, however many keys are deleted. */
export interface RangeStretch {
  readonly entries: readonly Entry[];
  /** The number of keys that were examined, deleted ones included, and the last of them. */
  readonly keys: number;
  readonly last: ByteString;
  readonly more: boolean;
}

/** The beginning of a range, and the number of keys that exist in it. */
export interface RangePart {
  readonly count: number;
  /** The end of the part, where the rest of the range begins. Null if the part is the whole range. */
  readonly next: ByteString | null;
}

export const rangeStart: RangePosition = { after: null, skip: 0 };

export const isStart = ({ after, skip }: RangePosition): boolean => after === null && skip === 0;

const asSpan = ({ key, end }: KeyRange, after: ByteString | null): KeySpan => ({
  from: after ?? key,
  exclusive: after !== null,
  // The next possible key after a key is the same with one zero byte more.
  until: end ?? (`${key}\0` as ByteString),
});

export const inKeyOrder = ({ sort }: RangeQuery): boolean => sort.target === "key" && !sort.descending;

export class Ranges {
  readonly #keys: Keys;
  readonly #exists: boolean;
  #examined = 0;

  /** @param exists false for a store without tables, which was never written. */
  constructor(keys: Keys, exists: boolean) {
    this.#keys = keys;
    this.#exists = exists;
  }

  /** The work so far, in keys: those counted or skipped, plus one for each `bytesPerExaminedKey` of compared values. */
  get examined(): number {
    return this.#examined;
  }

  /** Reads one page of a range. Only the first page counts the range's keys, unless `counted` gives their number. */
  read(
    query: RangeQuery,
    at: Revision,
    bounds: PageBounds,
    position: RangePosition = rangeStart,
    counted?: number,
  ): RangeResult {
    const count = counted ?? (isStart(position) ? this.count(query.range, at) : 0);
    if (query.countOnly || this.#isEmpty(query.range)) return { entries: [], more: false, count };
    const only = isStart(position) ? this.#onlyRow(query, at) : undefined;
    if (only !== undefined) return { entries: only === null ? [] : [this.#entryOf(query, only)], more: false, count };
    const limit = query.limit === 0 ? bounds.limit : Math.min(query.limit, bounds.limit);
    const span = asSpan(query.range, position.after);
    const { rows, more } = this.#keys.page(span, at, { ...bounds, limit }, { ...query, skip: position.skip });
    return { entries: rows, more, count };
  }

  /** The current value of a key, or null if the key does not exist. A value above `maxBytes` is not read. */
  shortValue(key: ByteString, maxBytes: number): Uint8Array | "long" | null {
    return this.#keys.shortValue(key, maxBytes);
  }

  count(range: KeyRange, at: Revision, atMost: number = Number.MAX_SAFE_INTEGER): number {
    return this.scan(range, at, atMost).keys;
  }

  scan(range: KeyRange, at: Revision, atMost: number, deletedAtMost = Infinity): ScannedKeys {
    if (this.#isEmpty(range)) return { keys: 0, deleted: 0 };
    const newest = atMost > 0 ? this.#newestRow(range, at) : undefined;
    const scanned =
      newest === undefined
        ? this.#keys.scan(asSpan(range, null), at, atMost, deletedAtMost)
        : { keys: Number(newest !== null && newest.version > 0), deleted: Number(newest?.version === 0) };
    this.#examined += scanned.keys + scanned.deleted;
    return scanned;
  }

  /** Counts the existing keys among the first `size` keys of a range. `size` includes deleted keys. */
  firstPart(range: KeyRange, at: Revision, size: number): RangePart {
    if (this.#isEmpty(range)) return { count: 0, next: null };
    const { keys, deleted, last } = this.#keys.countPart(asSpan(range, null), at, size);
    this.#examined += keys + deleted;
    const next = last === null ? null : (`${last}\0` as ByteString);
    return { count: keys, next: next === range.end ? null : next };
  }

  /** The first existing keys of a span with many deleted ones. Null if that takes more than `rangeKeys` keys. */
  sparseKeys(span: KeySpan, at: Revision, wanted: number): readonly ByteString[] | null {
    const { rangeKeys: atMost, sparseRows: rowsPerTurn } = limits.store;
    const { found, examined } = this.#keys.findSparse(span, at, { wanted, atMost, rowsPerTurn });
    this.#examined += examined;
    return found;
  }

  sizes(range: KeyRange, at: Revision, atMost: number): readonly SizedRow[] {
    const rows = this.#isEmpty(range) ? [] : this.#keys.sizes(asSpan(range, null), at, atMost);
    this.#examined += rows.length;
    return rows;
  }

  /** True if the values of all keys in a range have this order relative to `value`. Also true for an empty range. */
  allCompare(range: KeyRange, at: Revision, order: ValueOrder, value: Uint8Array): boolean {
    this.#examined +=
      this.measure(allOf(range), at, limits.store.transactionKeys).bytes / limits.store.bytesPerExaminedKey;
    return this.#isEmpty(range) || this.#keys.allCompare(asSpan(range, null), at, order, value);
  }

  /** The number of keys, and the size of keys and values, of a read of at most `atMost` keys. */
  measure(query: RangeQuery, at: Revision, atMost: number): { readonly keys: number; readonly bytes: number } {
    if (this.#isEmpty(query.range)) return { keys: 0, bytes: 0 };
    const only = atMost > 0 ? this.#onlyRow(query, at) : undefined;
    if (only === null) return { keys: 0, bytes: 0 };
    const { key } = query.range;
    if (only !== undefined)
      return { keys: 1, bytes: key.length + (query.keysOnly ? 0 : this.#keys.valueSize(key, only.modRevision)) };
    return this.#keys.measure(asSpan(query.range, null), at, atMost, { ...query, skip: 0 });
  }

  /** The revision of the newest stored change or deletion in a range. Null if it has more than `atMost` keys. */
  lastChange(range: KeyRange, atMost: number): Revision | null {
    if (this.#isEmpty(range)) return revision(0);
    const { mod, keys } = this.#keys.lastChange(asSpan(range, null), atMost + 1);
    this.#examined += keys;
    return keys > atMost ? null : mod;
  }

  /** Reads the first `atMost` keys of a range, counting deleted ones. @returns null if the range has no keys. */
  stretch(range: KeyRange, at: Revision, atMost: number): RangeStretch | null {
    const first = this.#isEmpty(range) ? null : this.#keys.first(asSpan(range, null), atMost);
    if (first === null) return null;
    this.#examined += first.keys;
    const span = asSpan({ key: range.key, end: `${first.last}\0` as ByteString }, null);
    const { rows, more } = this.#keys.page(span, at, { limit: atMost, maxBytes: limits.requests.pageBytes });
    const last = (more ? rows.at(-1)?.key : undefined) ?? first.last;
    return { entries: rows, keys: first.keys, last, more: more || first.keys === atMost };
  }

  /** All entries of a range in key order, read page by page. */
  *each(range: KeyRange, at: Revision, keysOnly: boolean): Generator<Entry, void> {
    const query: RangeQuery = { ...allOf(range), keysOnly };
    for (let position = rangeStart; ;) {
      if (this.#isEmpty(range)) return;
      const { rows, more } = this.#keys.page(asSpan(range, position.after), at, walk, { ...query, skip: 0 });
      yield* rows;
      const last = rows.at(-1);
      if (!more || last === undefined) return;
      position = { after: last.key, skip: 0 };
    }
  }

  /**
   * Most ranges are one key at the present revision, which needs no search: its newest row is usually cached.
   * @returns null if the key was never written, and undefined for any other range.
   */
  #newestRow({ key, end }: KeyRange, at: Revision): KeyRow | null | undefined {
    const row = end === null ? this.#keys.newest(key) : undefined;
    return row && row.modRevision > at ? undefined : row;
  }

  /** Like `#newestRow`, for a query without bounds on revisions. Null if the key does not exist. */
  #onlyRow({ range, minMod, maxMod, minCreate, maxCreate }: RangeQuery, at: Revision): KeyRow | null | undefined {
    const row = minMod + maxMod + minCreate + maxCreate === 0 ? this.#newestRow(range, at) : undefined;
    return row?.version === 0 ? null : row;
  }

  #entryOf({ range: { key }, keysOnly }: RangeQuery, row: KeyRow): Entry {
    return { key, ...row, value: keysOnly ? new Uint8Array(0) : this.#keys.value(key, row.modRevision) };
  }

  #isEmpty({ key, end }: KeyRange): boolean {
    return !this.#exists || (end !== null && end <= key);
  }
}

const walk: PageBounds = { limit: 500, maxBytes: limits.requests.pageBytes };

export const allOf = (range: KeyRange): RangeQuery => ({
  range,
  limit: 0,
  revision: null,
  sort: { target: "key", descending: false },
  keysOnly: false,
  countOnly: false,
  minMod: 0,
  maxMod: 0,
  minCreate: 0,
  maxCreate: 0,
});
