/**
 * Postpones an acceptor's new rows of the table `decisions`, to write them in sorted order (SPEC D6). Called by
 * `decision-rows.ts`, for decisions whose vote is already stored in a bundle (`vote-bundles.ts`). Such a row has only the
 * decision's id (its "subject") and the vote's "place" in the bundle.
 *
 * The problem: a row with a random id changes about two pages of the table, so the disk limits a burst of votes. Rows in
 * sorted order share their pages. So each step appends its ids and places to the table `waiting`, as one row. A "sweep"
 * later copies them to `decisions`, sorted. What an `add` does depends on how many decisions wait:
 *
 * | Waiting decisions                           | After it has appended its own, `add` writes           |
 * | ------------------------------------------- | ----------------------------------------------------- |
 * | few                                         | nothing                                               |
 * | `waitingRows` or more, or a sweep has begun | twice as many as it has added, so no step takes long  |
 * | three times `waitingRows`                   | all                                                   |
 *
 * A row of `waiting` is deleted only at the end of its sweep. So after a restart, some of its decisions may have rows
 * already, which may have changed since. Such a row is never overwritten.
 */
import type { Subject } from "../../../../src/paxos/messages.ts";
import { utf8Length } from "../../../../src/support/bytes.ts";
import { limits } from "../../../../src/support/limits.ts";
import { forRows, numberIn, type Sql } from "../../../../src/support/storage/sql.ts";
import { checksumOf, idChecksum } from "./stored-votes.ts";

export const createWaiting = "CREATE TABLE IF NOT EXISTS waiting (id INTEGER PRIMARY KEY, places TEXT, checksum TEXT)";

const writePlaces = (values: string): string =>
  `INSERT OR IGNORE INTO decisions (id, id_checksum, place) VALUES ${values}`;

const pageRows = 64;
const readPage = `SELECT id, places, checksum FROM waiting WHERE id > ? ORDER BY id LIMIT ${pageRows}`;

type Places = readonly (readonly [Subject, number])[];

/** One pass over the table `decisions`. */
interface Sweep {
  /** The decisions that are left, sorted. */
  readonly subjects: Subject[];
  /** The last row of `waiting` that the pass covers. */
  readonly upTo: number;
  /** The size of the rows that it covers. */
  readonly size: number;
}

export class WaitingRows {
  readonly #sql: Sql;
  /** The decisions that wait, each with the place of its vote. */
  readonly #places = new Map<Subject, number>();
  /** The id of the last row of `waiting`, or 0 if it has none. */
  #last = 0;
  /**
   * How much a restart would have to load from `waiting`, in decisions. One with a long id counts as several. One that
   * has got its row early counts until its sweep ends, because it stays in `waiting` until then.
   */
  #size = 0;
  #sweep: Sweep | null = null;

  constructor(sql: Sql) {
    this.#sql = sql;
  }

  /**
   * Reads the table `waiting` at the object's start. It is empty unless the object has stopped during a burst.
   * 0.16.0 may have left a table that is too large for the memory. So it is read in pages, and whenever too many
   * decisions wait, they get their rows.
   * @returns false if a row is damaged.
   */
  load(): boolean {
    for (let last: number | null = null; ;) {
      const page = this.#sql.all(readPage, last ?? Number.MIN_SAFE_INTEGER);
      for (const row of page) {
        const id = numberIn(row, "id");
        const text = String(row["places"]);
        // `add` numbers the rows without gaps. A gap thus shows a damaged id, after which the next page could skip rows.
        if (row["checksum"] !== checksumOf(text) || (last !== null && id !== last + 1)) return false;
        this.#remember(id, JSON.parse(text) as Places, text);
        last = id;
      }
      if (page.length < pageRows) return true;
      if (this.#isFull) this.writeAll();
    }
  }

  /** Notes a row of `waiting` in memory. @returns what it adds to `#size`. */
  #remember(id: number, places: Places, text: string): number {
    const size = Math.max(places.length, Math.ceil(utf8Length(text) / limits.decisions.waitingRowBytes));
    for (const [subject, place] of places) this.#places.set(subject, place);
    this.#last = id;
    this.#size += size;
    return size;
  }

  get #isFull(): boolean {
    return this.#size >= 3 * limits.decisions.waitingRows;
  }

  get isEmpty(): boolean {
    return this.#last === 0;
  }

  /** @param places of decisions that have no row. */
  add(places: Places): void {
    const text = JSON.stringify(places);
    const id = this.#last + 1;
    this.#sql.all("INSERT INTO waiting (id, places, checksum) VALUES (?, ?, ?)", id, text, checksumOf(text));
    const size = this.#remember(id, places, text);

    // Each restart and each rollback begins the sweep again. If it never ends for that reason, the table gets full.
    if (this.#isFull) this.writeAll();
    else if (this.#sweep !== null || this.#size >= limits.decisions.waitingRows) this.writeSome(2 * size);
  }

  /** Gives these decisions their rows now, if they wait. A caller must do that before it reads or changes them. */
  write(subjects: readonly Subject[]): void {
    const rows: (readonly [Subject, number, number])[] = [];
    for (const subject of subjects) {
      const place = this.#places.get(subject);
      if (place !== undefined) rows.push([subject, idChecksum(subject), place]);
    }
    // A read may call this outside of a transaction. So memory changes only after the statements have succeeded.
    forRows(this.#sql, rows, writePlaces);
    for (const [subject] of rows) this.#places.delete(subject);
  }

  /** Writes the next rows of the sweep, and begins one if there is none. */
  writeSome(most: number): void {
    const sweep = (this.#sweep ??= {
      subjects: [...this.#places.keys()].toSorted(),
      upTo: this.#last,
      size: this.#size,
    });
    this.write(sweep.subjects.slice(0, most));
    sweep.subjects.splice(0, most);
    if (sweep.subjects.length > 0) return;

    this.#sql.all("DELETE FROM waiting WHERE id <= ?", sweep.upTo);
    if (sweep.upTo === this.#last) this.#last = 0;
    this.#size -= sweep.size;
    this.#sweep = null;
  }

  /** Gives all decisions their rows. A caller must do that before it scans the table `decisions`. */
  writeAll(): void {
    while (!this.isEmpty) this.writeSome(Infinity);
  }
}
