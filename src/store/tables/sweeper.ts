/**
 * Deletes expired rows, a few with each batch, going through the table by key. An expired row already counts as absent,
 * so replicas may delete it at different times. There is no index on the expiry, which would double the written rows.
 *
 * A replica that wakes for single calls would check the same first rows each time. So the position is stored: after the
 * first step of each start, and again whenever `limit` rows have been added.
 */
import { numberIn, textIn, type Sql } from "../../support/storage/sql.ts";
import type { LocalNotes } from "../engine/meta/local-notes.ts";

const hourMs = 3_600_000;

interface SweptTable {
  readonly name: string;
  /** The column with the last log time at which a row is valid. */
  readonly expiry: string;
  /** The note that stores the position. */
  readonly note: "swept-groups" | "swept-limits" | "swept-outcomes" | "swept-sessions";
  /** The least number of rows that one step checks. */
  readonly limit: number;
  /** The least log time between two passes ("rounds") over the table, because reads are billed, too. */
  readonly roundMs?: number;
  readonly beforeDelete: (id: string) => void;
}

/** `after` is the last id that was checked. A `resumed` round began before the replica's start. */
type Round =
  | { readonly state: "running" | "resumed"; readonly after: string }
  | { readonly state: "ended"; readonly nextAt: number };

const newRound = { state: "running", after: "" } as const;

export class Sweeper {
  readonly #sql: Sql;
  readonly #notes: LocalNotes;
  readonly #table: SweptTable;
  readonly #select: string;
  readonly #delete: string;
  /** Null before the first step. */
  #round: Round | null = null;
  /** The earliest expiry that the current round has found. */
  #earliest = Infinity;
  /** The position is stored again when this many rows have been added. */
  #rowsUntilNote = 0;

  constructor(sql: Sql, notes: LocalNotes, table: SweptTable) {
    this.#sql = sql;
    this.#notes = notes;
    this.#table = table;
    this.#select = `SELECT id, ${table.expiry} AS expiry FROM ${table.name} WHERE id > ? ORDER BY id LIMIT ? + 0`;
    this.#delete = `DELETE FROM ${table.name} WHERE id = ?`;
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
    const { limit, note } = this.#table;
    const round = this.#round ?? this.#storedRound();
    if (round.state === "ended" && now < round.nextAt) return false;
    const { state, after } = round.state === "ended" ? newRound : round;
    const last = this.#deleteExpired(after, Math.max(limit, 2 * inserted), now);
    if (last !== null) this.#round = { state, after: last };
    // A resumed round has not seen the first rows, so it cannot tell when the next one expires.
    else this.#round = state === "resumed" ? newRound : this.#endRound(now);
    this.#rowsUntilNote -= inserted;
    if (this.#rowsUntilNote <= 0) {
      this.#notes.set(note, last);
      this.#rowsUntilNote = limit;
    }
    return this.#round.state !== "ended";
  }

  #storedRound(): Round {
    const after = this.#notes.get(this.#table.note);
    return after === null ? newRound : { state: "resumed", after };
  }

  /** Checks `count` rows. @returns the id of the last one, or null at the end of the table. */
  #deleteExpired(after: string, count: number, now: number): string | null {
    const rows = this.#sql.all(this.#select, after, count);
    let id = after;
    for (const row of rows) {
      id = textIn(row, "id");
      const expiry = numberIn(row, "expiry");
      if (expiry < now) {
        this.#table.beforeDelete(id);
        this.#sql.all(this.#delete, id);
      } else this.#earliest = Math.min(this.#earliest, expiry);
    }
    return rows.length === count ? id : null;
  }

  #endRound(now: number): Round {
    const { roundMs = hourMs } = this.#table;
    const nextAt = Math.max(now + roundMs, Math.min(this.#earliest, now + 24 * roundMs));
    this.#earliest = Infinity;
    return { state: "ended", nextAt };
  }
}
