/**
 * Deletes the rows of batches that changed no key, such as lease renewals, long before those of other batches. Only
 * replicas that catch up need them; watches and reads of the past do not. Each row is deleted once in any case, so this
 * costs no further writes. The table therefore has gaps before `firstKept`.
 *
 * Clearing only their values would write each row once more, which costs far more than the space that it saves.
 */
import { slot, type Slot } from "../../../support/brand.ts";
import { numberIn, textIn, type Sql } from "../../../support/storage/sql.ts";
import { positionIn, type BatchPosition } from "./batch-position.ts";
import { briefMs, type StoreLimits } from "../../shared/store-limits.ts";

/** Reading a table writes its buffered rows first (`buffered-sql.ts`), so many batches are read at once. */
const readAtOnce = 256;

export class UnchangedBatches {
  readonly #sql: Sql;
  readonly #limits: StoreLimits;
  #read: BatchPosition[] = [];
  /** The slot of the last batch that was examined. */
  #at: number;
  /** Batches up to this slot may have been deleted. The value is stored, so it survives a restart. */
  #mark: number;

  constructor(sql: Sql, limits: StoreLimits, exists: boolean) {
    this.#sql = sql;
    this.#limits = limits;
    const [row] = exists ? sql.all("SELECT value FROM store_meta WHERE name = 'thinned'") : [];
    this.#mark = row === undefined ? 0 : Number(textIn(row, "value"));
    this.#at = this.#mark;
  }

  /** This class has deleted no batch from this slot on. */
  get firstKept(): Slot {
    return slot(this.#mark + 1);
  }

  /**
   * Examines a few batches, and deletes the old ones that changed no key. @returns how many were examined.
   * @param oldest its row is kept, as it tells where the history begins. @param deleted called for each deleted batch.
   * @param needed the first slot that a peer needs. Without its batches, a slow peer would load one snapshot after another.
   */
  clear(oldest: BatchPosition, newest: BatchPosition, needed: number, deleted: (batch: Slot) => void): number {
    this.#at = Math.max(this.#at, oldest.slot);
    for (let examined = 0; examined < this.#limits.clearedBatchesPerApply; examined += 1) {
      if (this.#at >= newest.slot - this.#limits.keptSlots) return examined;
      const next = this.#next();
      if (next === undefined || !this.#isOld(next, newest)) return examined;
      if (next.before === next.revision) {
        if (next.slot > this.#mark && !this.#moveMark(next.slot, newest, needed)) return examined;
        this.#sql.all("DELETE FROM batches WHERE slot = ?", next.slot);
        deleted(next.slot);
      }
      this.#at = next.slot;
    }
    return this.#limits.clearedBatchesPerApply;
  }

  /** Storing `#mark` costs a row, so it advances in large steps. @returns false if too few batches are old enough. */
  #moveMark(at: Slot, newest: BatchPosition, needed: number): boolean {
    const { keptSlots } = this.#limits;
    const to = at + Math.floor(keptSlots / 10);
    if (to > newest.slot - keptSlots) return false;
    if (to >= needed) return false;
    this.#storeMark(to);
    return true;
  }

  /**
   * Moves the mark past the changing batches with which a loaded history begins. Each start would otherwise examine
   * thousands of them again, and a replica that restarts often would never reach a batch to delete.
   */
  skipChanged(oldest: BatchPosition, newest: BatchPosition): void {
    const statement = "SELECT slot FROM batches WHERE slot > ? AND before = revision ORDER BY slot LIMIT 1";
    const [first] = this.#sql.all(statement, oldest.slot);
    this.#storeMark(first === undefined ? newest.slot : numberIn(first, "slot") - 1);
  }

  #storeMark(to: number): void {
    this.#mark = to;
    this.#sql.all("INSERT OR REPLACE INTO store_meta (name, value) VALUES ('thinned', ?)", String(to));
  }

  #next(): BatchPosition | undefined {
    while (this.#read[0] !== undefined && this.#read[0].slot <= this.#at) this.#read.shift();
    if (this.#read.length === 0) {
      const statement = "SELECT slot, stamp, before, revision FROM batches WHERE slot > ? ORDER BY slot LIMIT ? + 0";
      this.#read = this.#sql.all(statement, this.#at, readAtOnce).map(positionIn);
    }
    return this.#read[0];
  }

  #isOld(batch: BatchPosition, newest: BatchPosition): boolean {
    const { keptSlots, unchangedBatchMs } = this.#limits;
    // The outcomes of recent commands are reloaded from the row after a restart, so it must outlive their deadlines.
    const keptMs = Math.max(unchangedBatchMs, briefMs(this.#limits));
    return batch.slot <= newest.slot - keptSlots && batch.stamp + keptMs < newest.stamp;
  }
}
