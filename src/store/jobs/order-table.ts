/**
 * The table `job_order` with few statements: the first rows of each list are cached, and the writes of a batch are
 * combined. Reads return exactly what the table would, so outcomes do not depend on the cache (SPEC L3). Used by `order.ts`.
 */
import { numberIn, textIn } from "../../support/sql.ts";
import type { Sql } from "../../support/sql.ts";

export type List = readonly [queue: string, list: number, group: string];

export interface Placed {
  readonly rank: number;
  /** The job's name, or that of a group. */
  readonly name: string;
}

/** The first rows of a list from one rank on, without gaps. */
interface Head {
  readonly rows: Placed[];
  /** The list has no further rows. */
  isWhole: boolean;
  /** The rows that were read for it. The next read doubles them, so reading ahead stays in proportion to use. */
  readonly read: number;
}

/** By rank and name: true to insert the row, false to delete it. */
type Writes = Map<number, Map<string, boolean>>;

/** At most some megabytes. */
const cachedHeads = 512;
const headRows = 128;

const inList = "queue = ? AND list = ? AND grp = ?";
const keyOf = ([queue, list, group]: List): string => `${queue} ${list} ${group}`;
/** JavaScript and SQLite agree on the order of such a name and any other one. */
const isPlain = (name: string): boolean => !/[^ -~]/.test(name);
const isBefore = (a: Placed, b: Placed): boolean => a.rank < b.rank || (a.rank === b.rank && a.name < b.name);

export class OrderTable {
  readonly #sql: Sql;
  /** By list, and by their first rank. */
  readonly #heads = new Map<string, Map<number, Head>>();
  #headCount = 0;
  readonly #unwritten = new Map<string, { readonly list: List; readonly writes: Writes }>();
  #isCombining = false;

  constructor(sql: Sql) {
    this.#sql = sql;
  }

  /** Delays writes until `work` has returned. Outside of it, each write is executed at once. */
  combining<Result>(work: () => Result): Result {
    this.#isCombining = true;
    const result = work();
    this.#isCombining = false;
    for (const key of this.#unwritten.keys()) this.#flush(key);
    return result;
  }

  /** Inserts or deletes a row. */
  set(list: List, row: Placed, exists: boolean): void {
    const key = keyOf(list);
    if (!this.#isCombining || !isPlain(row.name)) {
      this.#heads.delete(key);
      return this.#write(list, row.rank, [row.name], exists);
    }
    this.#heads.get(key)?.forEach((head, from) => (row.rank >= from ? update(head, row, exists) : undefined));
    const writes: Writes = this.#unwritten.get(key)?.writes ?? new Map<number, Map<string, boolean>>();
    if (writes.size === 0) this.#unwritten.set(key, { list, writes });
    writes.set(row.rank, (writes.get(row.rank) ?? new Map<string, boolean>()).set(row.name, exists));
  }

  /** The first rows with at least the rank `from`. */
  first(list: List, from: number, limit: number): readonly Placed[] {
    const key = keyOf(list);
    const head = this.#heads.get(key)?.get(from);
    if (head !== undefined && (head.isWhole || head.rows.length >= limit)) return head.rows.slice(0, limit);
    const read = Math.max(limit + 1, Math.min(headRows, 2 * (head?.read ?? 0)));
    const rows = this.#read(list, ">=", { rank: from, name: "" }, read);
    if (head === undefined) this.#headCount += 1;
    if (this.#headCount > cachedHeads) {
      this.#heads.clear();
      this.#headCount = 1;
    }
    const next = { rows: rows.slice(0, headRows), isWhole: rows.length < Math.min(read, headRows), read };
    this.#heads.set(key, (this.#heads.get(key) ?? new Map<number, Head>()).set(from, next));
    return rows.slice(0, limit);
  }

  after(list: List, row: Placed, limit: number): readonly Placed[] {
    return this.#read(list, ">", row, limit);
  }

  #read(list: List, follows: ">" | ">=", { rank, name }: Placed, limit: number): readonly Placed[] {
    this.#flush(keyOf(list));
    const statement = `SELECT rank, name FROM job_order WHERE ${inList} AND (rank, name) ${follows} (?, ?)
      ORDER BY rank, name LIMIT ? + 0`;
    return this.#sql
      .all(statement, ...list, rank, name, limit)
      .map((row) => ({ rank: numberIn(row, "rank"), name: textIn(row, "name") }));
  }

  #flush(key: string): void {
    const unwritten = this.#unwritten.get(key);
    if (unwritten === undefined) return;
    this.#unwritten.delete(key);
    for (const [rank, names] of unwritten.writes) {
      for (const exists of [false, true])
        this.#write(
          unwritten.list,
          rank,
          [...names.keys()].filter((name) => names.get(name) === exists),
          exists,
        );
    }
  }

  #write(list: List, rank: number, names: readonly string[], exists: boolean): void {
    const [only = ""] = names;
    if (names.length === 1) return void this.#sql.all(exists ? insertOne : deleteOne, ...list, rank, only);
    for (let at = 0; at < names.length; at += namesAtOnce)
      this.#sql.all(exists ? insertMany : deleteMany, ...list, rank, JSON.stringify(names.slice(at, at + namesAtOnce)));
  }
}

/** Keeps a bound value far below the platform's limit of 2 MB. */
const namesAtOnce = 1000;
const insert = "INSERT OR IGNORE INTO job_order (queue, list, grp, rank, name)";
const insertOne = `${insert} VALUES (?, ?, ?, ?, ?)`;
const insertMany = `${insert} SELECT ?, ?, ?, ?, value FROM json_each(?)`;
const deleteOne = `DELETE FROM job_order WHERE ${inList} AND rank = ? AND name = ?`;
const deleteMany = `DELETE FROM job_order WHERE ${inList} AND rank = ? AND name IN (SELECT value FROM json_each(?))`;

function update(head: Head, row: Placed, exists: boolean): void {
  const { rows } = head;
  const last = rows.at(-1);
  if (last === undefined || isBefore(last, row)) {
    // Behind a head that is not whole, other rows may come first.
    if (exists && head.isWhole) rows.push(row);
  } else {
    const at = rows.findIndex((one) => !isBefore(one, row));
    const isThere = rows[at]?.rank === row.rank && rows[at].name === row.name;
    if (exists && !isThere) rows.splice(at, 0, row);
    if (!exists && isThere) rows.splice(at, 1);
  }
  if (rows.length <= headRows) return;
  rows.pop();
  head.isWhole = false;
}
