/**
 * Stores texts that exceed the platform's row of 2 MB (SPEC L17). The caller's own row holds the first piece. A
 * separate table, created when first needed, holds the other pieces. The column in the caller's row holds bytes if the
 * text was split, and text if it was not.
 */
import { assert } from "../assert.ts";
import { textOf, utf8 } from "../bytes.ts";
import { limits } from "../limits.ts";
import { bytesIn, hasTable, numberIn, textIn, type Sql, type SqlRow } from "./sql.ts";

export class LongTexts {
  readonly #sql: Sql;
  readonly #table: string;
  /** Whether the table of pieces exists. Null until that was looked up. */
  #exists: boolean | null = null;
  /** The last result of `countFrom`. Cached, because a query would flush the writes that `buffered-sql.ts` delays. */
  #counted: { readonly from: number; readonly pieces: number } | null = null;

  constructor(sql: Sql, table: string) {
    this.#sql = sql;
    this.#table = table;
  }

  /** True once any long text has been stored. */
  get #isUsed(): boolean {
    return (this.#exists ??= hasTable(this.#sql, this.#table));
  }

  /** Stores all pieces but the first. @returns the value for the caller's row, to write in the same transaction. */
  pack(id: number, text: string): string | Uint8Array {
    const { pieceBytes } = limits.log;
    // A character has at most three bytes.
    const bytes = 3 * text.length <= pieceBytes ? null : utf8(text);
    if (bytes === null || bytes.length <= pieceBytes) return text;
    this.#sql.all(`CREATE TABLE IF NOT EXISTS ${this.#table} (id INTEGER PRIMARY KEY, bytes BLOB NOT NULL)`);
    this.#exists = true;
    this.#counted = null;
    this.remove(id, id);
    for (let piece = 1; piece * pieceBytes < bytes.length; piece += 1) {
      assert(piece < piecesOfOne, "L17 a text has fewer pieces than numbers are reserved for it");
      const part = bytes.slice(piece * pieceBytes, (piece + 1) * pieceBytes);
      this.#sql.all(`INSERT INTO ${this.#table} (id, bytes) VALUES (?, ?)`, id * piecesOfOne + piece, part);
    }
    return bytes.slice(0, pieceBytes);
  }

  /** Restores the whole text from a column that holds a result of `pack`. */
  unpack(id: number, row: SqlRow, column: string): string {
    const first = row[column];
    if (!(first instanceof Uint8Array)) return textIn(row, column);
    const others = this.#sql
      .all(`SELECT bytes FROM ${this.#table} WHERE id BETWEEN ? AND ? ORDER BY id`, ...numbersOf(id, id))
      .map((piece) => bytesIn(piece, "bytes"));
    const whole = new Uint8Array(others.reduce((sum, piece) => sum + piece.length, first.length));
    for (const [at, piece] of [first, ...others].entries()) whole.set(piece, at * first.length);
    const text = others.length === 0 ? null : textOf(whole);
    assert(text !== null, "L17 a long text has its pieces");
    return text;
  }

  /** Deletes the pieces of the texts with ids from `from` to `upTo`, both included. */
  remove(from: number, upTo: number): void {
    if (this.#isUsed) this.#sql.all(`DELETE FROM ${this.#table} WHERE id BETWEEN ? AND ?`, ...numbersOf(from, upTo));
  }

  /** Counts the pieces of the texts from this id on, except each text's first piece. May include removed pieces. */
  countFrom(from: number): number {
    if (!this.#isUsed) return 0;
    if (this.#counted?.from !== from) {
      const [row] = this.#sql.all(`SELECT count(*) AS n FROM ${this.#table} WHERE id >= ?`, from * piecesOfOne);
      this.#counted = { from, pieces: row === undefined ? 0 : numberIn(row, "n") };
    }
    return this.#counted.pieces;
  }
}

/** A piece's key is `id * piecesOfOne + index`: one integer, because SQLite reads a whole row to compare other keys. */
const piecesOfOne = 1024;

const numbersOf = (from: number, upTo: number): readonly [number, number] => [
  from * piecesOfOne,
  (upTo + 1) * piecesOfOne - 1,
];
