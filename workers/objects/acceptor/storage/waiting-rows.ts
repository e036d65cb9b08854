/**
 * The narrow rows of bundled decisions that are not in the table `decisions` yet (SPEC D6). Called by
 * `decision-rows.ts`.
 *
 * A row with a random id changes about two pages of that table, and the disk then limits a burst. So each group first
 * appends its ids and places to the table `waiting`, as one row. Once many wait, they enter `decisions` in sorted order,
 * where neighbours share their pages. Each further group moves twice as many rows as it adds, so no step takes long, and
 * a sweep that a restart has interrupted catches up.
 *
 * A row of `waiting` is deleted only after all its decisions have rows. After a restart some may have them already, and
 * may have changed since. So a stored row always wins.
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
  readonly #places = new Map<Subject, number>();
  /** The id of the last row of `waiting`, or 0 if it has none. */
  #last = 0;
  /**
   * The size of the table `waiting`, in decisions. One with a long id counts as several. One that has got its row by a read
   * still counts, because a start would load it.
   */
  #size = 0;
  #sweep: Sweep | null = null;

  constructor(sql: Sql) {
    this.#sql = sql;
  }

  /**
   * Finds nothing unless the object has stopped during a burst. 0.16.0 may have left a table that is too large for the
   * memory. So it is read in pages, and its decisions get their rows whenever it has reached the bound.
   * @returns false if a row is damaged.
   */
  load(): boolean {
    for (let last: number | null = null; ;) {
      const page = this.#sql.all(readPage, last ?? Number.MIN_SAFE_INTEGER);
      for (const row of page) {
        const id = numberIn(row, "id");
        const text = String(row["places"]);
        // The ids have no gaps. After a damaged id, the next page could leave rows out.
        if (row["checksum"] !== checksumOf(text) || (last !== null && id !== last + 1)) return false;
        this.#remember(id, JSON.parse(text) as Places, text);
        last = id;
      }
      if (page.length < pageRows) return true;
      if (this.#isFull) this.writeAll();
    }
  }

  /** @returns the size of the row. */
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

    // Each restart and each rollback begins the sweep again, so it might never end.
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

  /** For a caller that scans the table `decisions`. */
  writeAll(): void {
    while (!this.isEmpty) this.writeSome(Infinity);
  }
}
