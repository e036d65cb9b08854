/**
 * Sorted lists in the table `job_order`. One row of the table is a chunk with many entries, so a batch writes a few
 * rows however many jobs it moves. A row's primary key is a lower bound of its entries, and the next row's key is their
 * upper bound. Replicas may divide a list differently. Reads depend only on the entries (SPEC L3).
 */
import { compareText, numberIn, textIn, type SqlRow } from "../../../support/storage/sql.ts";
import type { PendingRows } from "../../engine/pending/pending-rows.ts";

export type OrderList = readonly [queue: string, list: number, group: string];

export interface Placed {
  /** The first sort key, never negative. Entries of equal rank are sorted by name. */
  readonly rank: number;
  /** The job's name, or that of a group. */
  readonly name: string;
}

/** An entry with its list, in the order of the table's primary key. */
export type ListEntry = readonly [queue: string, list: number, group: string, rank: number, name: string];

/** All entries from `from` on and before `until`, which is null at the end of the list. */
interface Chunk {
  readonly list: OrderList;
  readonly from: Placed;
  until: Placed | null;
  readonly entries: Placed[];
  /** False only for the part of a list before its first row. */
  hasRow: boolean;
}

const chunkEntries = 64;
/** The number of chunks in the cache, which limits it to a few megabytes. */
const cachedChunks = 512;
const rowsPerScan = 128;

const start: Placed = { rank: 0, name: "" };
const inList = "queue = ? AND list = ? AND grp = ?";
const selectAround = `SELECT * FROM (SELECT rank, name, entries, 1 AS holds FROM job_order
    WHERE ${inList} AND (rank, name) <= (?, ?) ORDER BY rank DESC, name DESC LIMIT ? + 0)
  UNION ALL SELECT * FROM (SELECT rank, name, NULL, 0 FROM job_order
    WHERE ${inList} AND (rank, name) > (?, ?) ORDER BY rank, name LIMIT ? + 0)`;
const selectLastBefore = `SELECT rank, name, entries FROM job_order
  WHERE ${inList} AND (rank, name) < (?, ?) ORDER BY rank DESC, name DESC LIMIT 1`;
const primaryKey = "queue, list, grp, rank, name";
const selectBefore = `SELECT ${primaryKey}, entries FROM job_order WHERE (${primaryKey}) <= (?, ?, ?, ?, ?)
  ORDER BY queue DESC, list DESC, grp DESC, rank DESC, name DESC LIMIT 1`;
const selectAfter = `SELECT ${primaryKey}, entries FROM job_order WHERE (${primaryKey}) > (?, ?, ?, ?, ?)
  ORDER BY ${primaryKey} LIMIT ? + 0`;

/** The cache key of a list. Most lists have no group, and so need no new string. */
const keyOf = (list: OrderList): string => (list[2] === "" ? list[0] : `${list[0]} ${list[2]}`);

export class OrderTable {
  readonly #sql: PendingRows;
  /** The cached chunks, by list number and `keyOf`, in order. Their bounds always match the table's rows. */
  #chunks: Map<string, Chunk[]>[] = [];
  #cached = 0;
  readonly #changed = new Set<Chunk>();

  constructor(sql: PendingRows) {
    this.#sql = sql;
  }

  /** Adds (`exists`) or removes an entry. The change is written by the next `flush`. */
  set(list: OrderList, entry: Placed, exists: boolean): void {
    const chunk = this.#chunkOf(list, entry);
    const { entries } = chunk;
    const index = countUpTo(entries, entry, (one) => one);
    const last = entries[index - 1];
    if (exists === (last?.rank === entry.rank && last.name === entry.name)) return;
    if (exists) entries.splice(index, 0, entry);
    else entries.splice(index - 1, 1);
    this.#changed.add(chunk);
    // An empty chunk is dropped at once. Otherwise each read would pass over all chunks that the batch has emptied.
    if (entries.length === 0 && chunk.until !== null) this.#drop(chunk);
  }

  first(list: OrderList, from: number, limit: number): readonly Placed[] {
    return this.#read(list, { rank: from, name: "" }, true, limit);
  }

  after(list: OrderList, entry: Placed, limit: number): readonly Placed[] {
    return this.#read(list, entry, false, limit);
  }

  /** The last entries of a list before `entry`, the last one first. Null: from the end of the list. */
  before(list: OrderList, entry: Placed | null, limit: number): readonly Placed[] {
    this.flush();
    const found: Placed[] = [];
    const end = entry ?? { rank: Number.MAX_SAFE_INTEGER, name: "" };
    for (let from = end; found.length < limit;) {
      const [row] = this.#sql.all(selectLastBefore, ...list, from.rank, from.name);
      if (row === undefined) break;
      found.push(
        ...entriesIn(row)
          .filter((one) => compare(one, end) < 0)
          .toReversed(),
      );
      from = placedIn(row);
    }
    return found.slice(0, limit);
  }

  #read(list: OrderList, from: Placed, isIncluded: boolean, limit: number): readonly Placed[] {
    let chunk = this.#chunkOf(list, from.rank < 0 ? start : from);
    const index = countUpTo(chunk.entries, from, (one) => one);
    const last = chunk.entries[index - 1];
    const first = isIncluded && last?.rank === from.rank && last.name === from.name ? index - 1 : index;
    const found = chunk.entries.slice(first, first + limit);
    while (found.length < limit && chunk.until !== null) {
      chunk = this.#chunkOf(list, chunk.until);
      found.push(...chunk.entries.slice(0, limit - found.length));
    }
    return found;
  }

  /** The entries of all lists after a position, read from the table. The lists must not change in the meantime. */
  *scan(after: ListEntry): Generator<ListEntry, void> {
    this.flush();
    for (const row of this.#sql.all(selectBefore, ...after))
      yield* listEntriesIn(row).filter((entry) => compareEntries(entry, after) > 0);
    for (let [last, limit] = [after, 2]; ; limit = Math.min(rowsPerScan, 4 * limit)) {
      const rows = this.#sql.all(selectAfter, ...last, limit);
      for (const row of rows) {
        yield* listEntriesIn(row);
        last = [...listIn(row), numberIn(row, "rank"), textIn(row, "name")];
      }
      if (rows.length < limit) return;
    }
  }

  #cachedOf(list: OrderList): Chunk[] {
    return this.#chunks[list[1]]?.get(keyOf(list)) ?? [];
  }

  #chunkOf(list: OrderList, entry: Placed): Chunk {
    const known = this.#cachedOf(list);
    const index = countUpTo(known, entry, ({ from }) => from);
    const cached = known[index - 1];
    if (cached !== undefined && (cached.until === null || compare(entry, cached.until) < 0)) return cached;
    if (this.#cached >= cachedChunks) {
      this.flush();
      this.#chunks = [];
      this.#cached = 0;
      return this.#chunkOf(list, entry);
    }
    const chunk = this.#load(list, entry);
    (this.#chunks[list[1]] ??= new Map()).set(keyOf(list), known.toSpliced(index, 0, chunk));
    this.#cached += 1;
    return chunk;
  }

  #load(list: OrderList, { rank, name }: Placed): Chunk {
    const { jobOrder, unmerged } = this.#sql;
    const at: ListEntry = [...list, rank, name];
    const isInList = (key: ListEntry): boolean => key[1] === list[1] && key[0] === list[0] && key[2] === list[2];
    const upTo = jobOrder.scan((key) => isInList(key) && compareEntries(key, at) <= 0, 1, "DESC");
    const after = jobOrder.scan((key) => isInList(key) && compareEntries(key, at) > 0, 1);
    const rows = unmerged.all(selectAround, ...at, upTo.rowsToRead, ...at, after.rowsToRead);
    const stored = (holds: number): readonly (readonly [...ListEntry, string | null])[] =>
      rows
        .filter((row) => row["holds"] === holds)
        .map((row) => [
          ...list,
          numberIn(row, "rank"),
          textIn(row, "name"),
          row["entries"] === null ? null : textIn(row, "entries"),
        ]);
    const [own] = upTo.merge(stored(1));
    const [next] = after.merge(stored(0));
    const until = next === undefined ? null : { rank: next[3], name: next[4] };
    if (own === undefined) return { list, from: start, until, entries: [], hasRow: false };
    const from = { rank: own[3], name: own[4] };
    return { list, from, until, entries: entriesIn({ ...from, entries: own[5] }), hasRow: true };
  }

  /** Deletes the row of an empty chunk. Its range then belongs to the chunk before it. */
  #drop(chunk: Chunk): void {
    const { list, from, until } = chunk;
    this.#changed.delete(chunk);
    if (chunk.hasRow) this.#sql.jobOrder.delete([[...list, from.rank, from.name]]);
    chunk.hasRow = false;
    if (compare(from, start) === 0) return;
    const known = this.#cachedOf(list);
    const index = known.indexOf(chunk);
    const previous = known[index - 1];
    if (previous?.until && compare(previous.until, from) === 0) previous.until = until;
    known.splice(index, 1);
    this.#cached -= 1;
  }

  flush(): void {
    if (this.#changed.size === 0) return;
    for (const chunk of this.#changed) if (chunk.entries.length === 0) this.#drop(chunk);
    const rows = [...this.#changed].flatMap((chunk) => this.#divided(chunk)).map(rowOf);
    this.#changed.clear();
    this.#sql.jobOrder.put(rows);
  }

  /** Divides a long chunk into even parts. The last chunk is cut into full parts, as lists mostly grow at the end. */
  #divided(chunk: Chunk): readonly Chunk[] {
    const { list, entries } = chunk;
    chunk.hasRow = true;
    if (entries.length <= chunkEntries) return [chunk];
    const size =
      chunk.until === null ? chunkEntries : Math.ceil(entries.length / Math.ceil(entries.length / chunkEntries));
    const parts: Chunk[] = [];
    for (let at = size * Math.floor((entries.length - 1) / size); at > 0; at -= size) {
      const moved = entries.splice(at);
      const [from = start] = moved;
      parts.unshift({ list, from, until: chunk.until, entries: moved, hasRow: true });
      chunk.until = from;
    }
    const known = this.#cachedOf(list);
    known.splice(known.indexOf(chunk) + 1, 0, ...parts);
    this.#cached += parts.length;
    return [chunk, ...parts];
  }
}

/** The table row of a chunk. Its entries are one flat JSON array: rank, name, rank, name and so on. */
const rowOf = ({ list, from, entries }: Chunk): readonly [...ListEntry, entries: string] => {
  const flat: (number | string)[] = [];
  for (const { rank, name } of entries) flat.push(rank, name);
  return [...list, from.rank, from.name, JSON.stringify(flat)];
};

const placedIn = (row: SqlRow): Placed => ({ rank: numberIn(row, "rank"), name: textIn(row, "name") });
const listIn = (row: SqlRow): OrderList => [textIn(row, "queue"), numberIn(row, "list"), textIn(row, "grp")];

/** The entries of a chunk's row. A row from before storage format 6 has none: its primary key is its only entry. */
function entriesIn(row: SqlRow): Placed[] {
  if (row["entries"] === null) return [placedIn(row)];
  const flat = JSON.parse(textIn(row, "entries")) as readonly (number | string)[];
  const entries: Placed[] = [];
  for (let at = 0; at < flat.length; at += 2) entries.push({ rank: Number(flat[at]), name: String(flat[at + 1]) });
  return entries;
}

function listEntriesIn(row: SqlRow): readonly ListEntry[] {
  const list = listIn(row);
  return entriesIn(row).map(({ rank, name }) => [...list, rank, name]);
}

/** The number of the first items that do not come after `entry`. */
function countUpTo<Item>(items: readonly Item[], entry: Placed, placeOf: (item: Item) => Placed): number {
  let low = 0;
  let high = items.length;
  // Lists mostly change at their ends, so the search looks at the last and the first item before it halves.
  for (let step = 0; low < high; step += 1) {
    const middle = step === 0 ? high - 1 : step <= 2 ? low : (low + high) >>> 1;
    const item = items[middle];
    if (item !== undefined && compare(placeOf(item), entry) <= 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

const compare = (a: Placed, b: Placed): number => a.rank - b.rank || compareText(a.name, b.name);

export const compareEntries = (a: ListEntry, b: ListEntry): number =>
  compareText(a[0], b[0]) || a[1] - b[1] || compareText(a[2], b[2]) || a[3] - b[3] || compareText(a[4], b[4]);
