/**
 * Deletes expired rows, a few with each batch, going through the table by key. An expired row already counts as absent,
 * so replicas may delete it at different times. There is no index on the expiry, which would double the written rows.
 */
import { numberIn, textIn, type Sql } from "../../support/storage/sql.ts";

const hourMs = 3_600_000;

export class Sweeper {
  readonly #sql: Sql;
  readonly #select: string;
  readonly #delete: string;
  readonly #limit: number;
  readonly #beforeDelete: (id: string) => void;
  readonly #roundMs: number;
  /** The last id that was checked. Null between two rounds. */
  position: string | null = "";
  #nextRound = 0;
  /** The earliest expiry that the current round has found. */
  #earliest = Infinity;

  /**
   * @param expiry the column with the last log time at which a row of `table` is valid.
   * @param roundMs the least log time between two passes ("rounds") over the table, because reads are billed, too.
   */
  constructor(
    sql: Sql,
    table: string,
    expiry: string,
    limit: number,
    beforeDelete: (id: string) => void,
    roundMs = hourMs,
  ) {
    this.#roundMs = roundMs;
    this.#beforeDelete = beforeDelete;
    this.#sql = sql;
    this.#select = `SELECT id, ${expiry} AS expiry FROM ${table} WHERE id > ? ORDER BY id LIMIT ? + 0`;
    this.#delete = `DELETE FROM ${table} WHERE id = ?`;
    this.#limit = limit;
  }

  /** Notes that some rows are not in the table yet. Their expiry is unknown, so the next round is not postponed. */
  expectRows(): void {
    this.#earliest = 0;
  }

  /**
   * Checks the next rows, and deletes the expired ones. @returns true if the round has not ended.
   * @param inserted how many rows this batch has added. Twice as many are checked, to outpace the table's growth.
   */
  sweep(now: number, inserted: number): boolean {
    if (this.position === null) {
      if (now < this.#nextRound) return false;
      this.position = "";
    }
    const looked = Math.max(this.#limit, 2 * inserted);
    const rows = this.#sql.all(this.#select, this.position, looked);
    for (const row of rows) {
      const id = textIn(row, "id");
      const expiry = numberIn(row, "expiry");
      if (expiry < now) {
        this.#beforeDelete(id);
        this.#sql.all(this.#delete, id);
      } else this.#earliest = Math.min(this.#earliest, expiry);
      this.position = id;
    }
    if (rows.length === looked) return true;
    this.position = null;
    this.#nextRound = Math.max(now + this.#roundMs, Math.min(this.#earliest, now + 24 * this.#roundMs));
    this.#earliest = Infinity;
    return false;
  }
}
