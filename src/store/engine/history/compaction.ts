/**
 * Compaction by command. Reads below the named revision are refused at once. The rows are deleted later, a few batches
 * with each write, like expired history (`history.ts`). An idle replica deletes the rest (`tables/compacted-rows.ts`).
 *
 * There are two limits. `compacted` is the one that outcomes report. It follows from the log alone, so every replica
 * gives a command the same outcome (SPEC L3). `floor` is the first revision that this replica can read. A replica that
 * loaded a snapshot lacks the rows that its source had deleted while the snapshot was read.
 */
import { revision, slot, type LogTime, type Revision, type Slot } from "../../../support/brand.ts";
import { textIn, type Sql } from "../../../support/storage/sql.ts";
import type { BatchPosition } from "./batch-position.ts";
import type { RemoveRow } from "./changes.ts";
import type { History } from "./history.ts";

type Line = "compacted" | "floor" | "swept";

export class Compaction {
  readonly #sql: Sql;
  readonly #batchesPerApply: number;
  #compacted: Revision;
  #floor: Revision;
  #swept: Slot;
  /** True while rows that the last compaction made obsolete may remain to be deleted. */
  #isSweeping: boolean;
  /** The positions at which snapshots or backups are being read, each with the time until which it is kept. */
  readonly #kept = new Map<BatchPosition, number>();

  constructor(sql: Sql, exists: boolean, batchesPerApply: number) {
    this.#sql = sql;
    this.#batchesPerApply = batchesPerApply;
    this.#compacted = revision(exists ? this.#read("compacted") : 0);
    this.#floor = revision(exists ? this.#read("floor") : 0);
    this.#swept = slot(exists ? this.#read("swept") : 0);
    this.#isSweeping = this.#compacted > 0;
  }

  /** The highest revision that a `compact` command has named, or 0. */
  get compacted(): Revision {
    return this.#compacted;
  }

  /** The first revision that can be read, given `compact` commands and a loaded snapshot. */
  get floor(): Revision {
    return revision(Math.max(this.#compacted, this.#floor));
  }

  /** The progress of the deletion: the key rows that batches up to this slot have replaced are deleted. */
  get swept(): Slot {
    return this.#swept;
  }

  compact(to: Revision): void {
    this.#compacted = to;
    this.#isSweeping = true;
    this.#write("compacted", to);
  }

  /** Protects the batches from `state` on against early deletion for `forMs`, unless a later revision is compacted. */
  keepFrom(state: BatchPosition, now: LogTime, forMs: number): void {
    for (const [other, until] of this.#kept) if (until <= now) this.#kept.delete(other);
    this.#kept.set(state, now + forMs);
  }

  /** O5: true if a snapshot or backup needs the batch. */
  keeps(batch: BatchPosition, now: LogTime): boolean {
    for (const [state, until] of this.#kept) {
      if (now < until && state.revision >= this.#compacted && batch.slot >= state.slot) return true;
    }
    return false;
  }

  /** Called after a snapshot was loaded, with its first readable revision. */
  raiseFloor(to: Revision): void {
    this.#floor = to;
    this.#write("floor", to);
  }

  /**
   * Deletes rows that only reads below `compacted` needed. A batch that reaches `compacted` keeps its rows for watches.
   */
  sweep(history: History, removeRow: RemoveRow): void {
    if (!this.#isSweeping) return;
    const until = { revision: this.#compacted };
    const { last, more } = history.sweep(this.#swept, until, this.#batchesPerApply, removeRow);
    this.#isSweeping = more;
    if (last !== this.#swept) this.#moveTo(last);
  }

  /** Repeats the deletions that a snapshot's source made during the transfer, because it may have sent those rows. */
  sweepTo(to: Slot, history: History, removeRow: RemoveRow): void {
    for (let more = true; more;) {
      const swept = history.sweep(this.#swept, { slot: to }, this.#batchesPerApply, removeRow);
      this.#moveTo(swept.last);
      ({ more } = swept);
    }
  }

  #moveTo(swept: Slot): void {
    this.#swept = swept;
    this.#write("swept", swept);
  }

  #read(line: Line): number {
    const [row] = this.#sql.all("SELECT value FROM store_meta WHERE name = ?", line);
    return row === undefined ? 0 : Number(textIn(row, "value"));
  }

  #write(line: Line, value: number): void {
    this.#sql.all("INSERT OR REPLACE INTO store_meta (name, value) VALUES (?, ?)", line, String(value));
  }
}
