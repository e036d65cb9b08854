/** Writes and deletes many rows of a table with few statements. */
import { bytesOf, isAscii } from "../../../support/bytes.ts";
import type { Sql, SqlValue } from "../../../support/storage/sql.ts";

/** The values of a row, or of its primary key. A column named `key` is a BLOB, and its value here a byte string. */
export type Cells = readonly (string | number | null)[];

export interface TableShape {
  readonly name: string;
  readonly primaryKey: readonly string[];
  readonly others: readonly string[];
}

/** The platform's limit for one statement. */
const mostBindings = 100;

const parameterOf = (column: string | undefined): string => (column === "key" ? "CAST(? AS BLOB)" : "?");

/** The platform binds text faster than bytes. */
const bindingOf = (column: string | undefined, cell: SqlValue = null): SqlValue =>
  column === "key" && typeof cell === "string" && !isAscii(cell) ? bytesOf(cell) : cell;

export class TableWrites {
  readonly #sql: Sql;
  readonly #columns: readonly string[];
  /** The index of the primary key's last column. */
  readonly #last: number;
  /** Statements by their number of rows. The cache of prepared statements finds a known string faster than a new one. */
  readonly #inserts: string[] = [];
  readonly #deletes: string[] = [];
  readonly #insert: string;
  readonly #values: string;
  readonly #delete: string;

  constructor(sql: Sql, { name, primaryKey, others }: TableShape) {
    this.#sql = sql;
    this.#columns = [...primaryKey, ...others];
    this.#last = primaryKey.length - 1;
    this.#insert = `INSERT OR ${others.length === 0 ? "IGNORE" : "REPLACE"} INTO ${name} (${this.#columns.join()}) VALUES`;
    this.#values = `(${this.#columns.map(parameterOf).join()})`;
    this.#delete = `DELETE FROM ${name} WHERE ${primaryKey.join(" = ? AND ")} IN`;
  }

  put(rows: readonly Cells[]): void {
    const columns = this.#columns;
    const atOnce = Math.floor(mostBindings / columns.length);
    for (let first = 0; first < rows.length; first += atOnce) {
      const some = rows.slice(first, first + atOnce);
      const bindings: SqlValue[] = [];
      for (const row of some) for (let at = 0; at < row.length; at += 1) bindings.push(bindingOf(columns[at], row[at]));
      const statement = (this.#inserts[some.length] ??= `${this.#insert} ${some.map(() => this.#values).join()}`);
      this.#sql.all(statement, ...bindings);
    }
  }

  /** Neighbours that differ only in their last column share a statement. */
  delete(keys: readonly Cells[]): void {
    const last = this.#last;
    const column = this.#columns[last];
    let list: SqlValue[] = [];
    keys.forEach((key, index) => {
      list.push(bindingOf(column, key[last]));
      const isLikeNext = keys[index + 1]?.every((cell, at) => at === last || cell === key[at]) ?? false;
      if (isLikeNext && last + list.length < mostBindings) return;
      const statement = (this.#deletes[list.length] ??=
        `${this.#delete} (${list.map(() => parameterOf(column)).join()})`);
      this.#sql.all(statement, ...key.slice(0, last), ...list);
      list = [];
    });
  }
}
