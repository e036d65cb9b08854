/**
 * Reads the oldest batches several at a time. In a store with its full history, each new batch clears an old one.
 * Reading the old ones singly would read a table that was just written, and so force the buffered writes
 * (`buffered-sql.ts`).
 */
import type { Slot } from "../../../support/brand.ts";
import { numberIn, textIn, type Sql } from "../../../support/storage/sql.ts";
import { positionIn, type BatchPosition } from "./batch-position.ts";

export interface OldBatch {
  readonly position: BatchPosition;
  /** The changes in the batch's own row. */
  readonly changes: string | null;
  /** True if the batch has further parts of changes. */
  readonly more: boolean;
}

/** The number of batches per read. It is small, because each may have 64 Ki characters of changes in its row. */
const readAtOnce = 16;

export class OldestBatches {
  readonly #sql: Sql;
  #read: OldBatch[] = [];

  constructor(sql: Sql) {
    this.#sql = sql;
  }

  /** The first batch from the slot `at` on, or null. `at` must not fall from one call to the next. */
  from(at: number): OldBatch | null {
    while (this.#read[0] !== undefined && this.#read[0].position.slot < at) this.#read.shift();
    if (this.#read.length === 0) this.#read = this.#readFrom(at);
    return this.#read[0] ?? null;
  }

  /** Drops the cache if it may contain a batch whose row has changed. @param changed null: any batch. */
  forget(changed: Slot | null = null): void {
    const last = this.#read.at(-1);
    if (changed === null || (last !== undefined && changed <= last.position.slot)) this.#read = [];
  }

  #readFrom(at: number): OldBatch[] {
    const rows = this.#sql.all(
      "SELECT slot, stamp, before, revision, changes FROM batches WHERE slot >= ? ORDER BY slot LIMIT ? + 0",
      at,
      readAtOnce,
    );
    const last = rows.at(-1);
    if (last === undefined) return [];
    const parts = this.#sql.all(
      "SELECT DISTINCT slot FROM changes WHERE slot BETWEEN ? AND ?",
      at,
      numberIn(last, "slot"),
    );
    const divided = new Set(parts.map((part) => numberIn(part, "slot")));
    return rows.map((row) => ({
      position: positionIn(row),
      changes: row["changes"] === null ? null : textIn(row, "changes"),
      more: divided.has(numberIn(row, "slot")),
    }));
  }
}
