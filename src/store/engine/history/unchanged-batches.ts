/**
 * Deletes the rows of batches that changed no key, such as lease renewals, long before those of other batches. Only
 * replicas that catch up need them; watches and reads of the past do not. Each row is deleted once in any case, so this
 * costs no further writes. The table therefore has gaps before `firstKept`.
 *
 * Clearing only their values would write each row once more, which costs far more than the space that it saves.
 */
import { slot, type Slot } from "../../../support/brand.ts";
import { textIn, type Sql } from "../../../support/storage/sql.ts";
import { positionIn, type BatchPosition } from "./batch-position.ts";
import { briefMs, type StoreLimits } from "../../shared/store-limits.ts";

/** Reading a table writes its buffered rows first (`buffered-sql.ts`), so many batches are read at once. */
const readAtOnce = 256;

export class UnchangedBatches {
  readonly #sql: Sql;
  readonly #limits: StoreLimits;
  #read: BatchPosition[] = [];
  /** The slot of the last batch that was examined. It is stored after every `readAtOnce` batches that stay. */
  #at: number;
  /** The examined batches that stay, since `#at` was stored. A restart examines them again. */
  #passed = 0;
  /** Batches up to this slot may have been deleted. The value is stored, so it survives a restart. */
  #mark: number;

  constructor(sql: Sql, limits: StoreLimits, exists: boolean) {
    this.#sql = sql;
    this.#limits = limits;
    this.#mark = exists ? this.#storedSlot("thinned") : 0;
    this.#at = exists ? this.#storedSlot("examined") : 0;
  }

  /** This class has deleted no batch from this slot on. */
  get firstKept(): Slot {
    return slot(this.#mark + 1);
  }

  /**
   * Deletes a few old batches that changed no key. @returns how many batches were examined.
   * @param oldest its row is kept, as it tells where the history begins. @param deleted called for each deleted batch.
   * @param needed the first slot that a peer needs. Without its batches, a slow peer would load one snapshot after another.
   */
  clear(oldest: BatchPosition, newest: BatchPosition, needed: number, deleted: (batch: Slot) => void): number {
    this.#at = Math.max(this.#at, oldest.slot);
    let examined = 0;
    // Only deletions count. Otherwise a replica that restarts after each batch would never get past a few that stay.
    for (let deletions = 0; deletions < this.#limits.clearedBatchesPerApply && this.#passed < readAtOnce;) {
      if (this.#at >= newest.slot - this.#limits.keptSlots) break;
      const next = this.#next();
      if (next === undefined || !this.#isOld(next, newest)) break;
      if (next.before === next.revision) {
        if (next.slot > this.#mark && !this.#moveMark(next.slot, newest, needed)) break;
        this.#sql.all("DELETE FROM batches WHERE slot = ?", next.slot);
        deleted(next.slot);
        deletions += 1;
      } else this.#passed += 1;
      this.#at = next.slot;
      examined += 1;
    }
    if (this.#passed === readAtOnce) {
      this.#sql.all("INSERT OR REPLACE INTO store_meta (name, value) VALUES ('examined', ?)", String(this.#at));
      this.#passed = 0;
    }
    return examined;
  }

  #storedSlot(name: "thinned" | "examined"): number {
    const [row] = this.#sql.all("SELECT value FROM store_meta WHERE name = ?", name);
    return row === undefined ? 0 : Number(textIn(row, "value"));
  }

  /** Storing `#mark` costs a row, so it advances in large steps. @returns false if too few batches are old enough. */
  #moveMark(at: Slot, newest: BatchPosition, needed: number): boolean {
    const { keptSlots } = this.#limits;
    const to = at + Math.floor(keptSlots / 10);
    if (to > newest.slot - keptSlots) return false;
    if (to >= needed) return false;
    this.storeMark(to);
    return true;
  }

  /** Records that peers cannot get the batches up to this slot. */
  storeMark(to: number): void {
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
