/**
 * Stores values that are too large for their keys' rows. SQLite reads a whole row to compare its key, so large rows
 * would make every lookup read megabytes. Knows nothing about revisions.
 */
import { assert } from "../../../support/assert.ts";
import type { ByteString, Revision } from "../../../support/brand.ts";
import { bytesOf } from "../../../support/bytes.ts";
import { bytesIn, numberIn, type Sql } from "../../../support/storage/sql.ts";

/** Larger values are not stored in their key's row. The limit may be raised, because existing rows stay valid. */
export const largeValueBytes = 4096;

export class LargeValues {
  readonly #sql: Sql;
  /** The highest id in use. */
  #last: number;

  constructor(sql: Sql, exists: boolean) {
    this.#sql = sql;
    const [row] = exists ? sql.all("SELECT coalesce(max(id), 0) AS last FROM large_values") : [];
    this.#last = row === undefined ? 0 : numberIn(row, "last");
  }

  /** @returns the id of the value, which the key's row must store. */
  add(value: Uint8Array): number {
    this.#last += 1;
    this.#sql.all("INSERT INTO large_values (id, value) VALUES (?, ?)", this.#last, value);
    return this.#last;
  }

  /** Moves the value out of a key's row into this table. SQLite copies it, so it is never loaded into memory. */
  takeFrom(key: ByteString, mod: Revision): void {
    this.#last += 1;
    const bindings = [this.#last, bytesOf(key), mod];
    this.#sql.all(
      "INSERT INTO large_values (id, value) SELECT ?, value FROM entries WHERE key = ? AND mod = ?",
      ...bindings,
    );
    this.#sql.all(
      "UPDATE entries SET size = length(value), value = NULL, apart = ? WHERE key = ? AND mod = ?",
      ...bindings,
    );
  }

  value(id: number): Uint8Array {
    const [row] = this.#sql.all("SELECT value FROM large_values WHERE id = ?", id);
    assert(row !== undefined, "a key's row names a value that is there");
    return bytesIn(row, "value");
  }

  /** Deletes the large value of a key's row, if it has one. Must be called before the row is removed. */
  removeOf(key: ByteString, mod: Revision): void {
    if (this.#last === 0) return;
    this.#sql.all(
      "DELETE FROM large_values WHERE id = (SELECT apart FROM entries WHERE key = ? AND mod = ?)",
      bytesOf(key),
      mod,
    );
  }
}
