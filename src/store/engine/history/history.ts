/**
 * One row for each applied batch, the commands of one slot of the log. The rows record the newest applied slot, serve
 * peers that catch up, and name the key rows that each batch superseded. A new batch overwrites the oldest row if that
 * has expired, because a deletion would be billed as another row. It also deletes a few overdue rows. Superseded key
 * rows are deleted with their batch. The newest row is never cleared, because it defines the store's position.
 */
import { assert } from "../../../support/assert.ts";
import { revision, slot, type LogTime, type Revision, type Slot } from "../../../support/brand.ts";
import { utf8Length } from "../../../support/bytes.ts";
import { LongTexts } from "../../../support/storage/long-texts.ts";
import { numberIn, textIn, type Sql, type SqlValue } from "../../../support/storage/sql.ts";
import { decodeChanges, eachSuperseded, type RemoveRow, type ChangedKey } from "./changes.ts";
import { LatestBatches, type KeptBatch } from "./latest-batches.ts";
import { positionIn, type BatchPosition } from "./batch-position.ts";
import { OldestBatches } from "./oldest-batches.ts";
import { briefMs, type StoreLimits } from "../../shared/store-limits.ts";
import { UnchangedBatches } from "./unchanged-batches.ts";

/** The table for the pieces of batches that are too long for one row. It is created when it is first needed. */
export const batchPieces = "batch_pieces";

/** A batch row in a snapshot, without the batch itself. */
export interface BatchRow extends BatchPosition {
  readonly changes: string | null;
}

/** Changes of a batch that did not fit its own row. */
export interface ChangesPart {
  readonly slot: Slot;
  readonly part: number;
  readonly rows: string;
}

export interface AppliedBatch {
  readonly slot: Slot;
  readonly before: Revision;
  readonly revision: Revision;
  /** The encoded batch, and the short-lived outcomes of its commands. Both are null in a row from a snapshot. */
  readonly value: string | null;
  readonly outcomes: string | null;
}

export interface BatchContent {
  /** The first part of the batch's list of changed keys. Further parts were already written with `insertPart`. */
  readonly changes: string | null;
  readonly outcomes: string | null;
  readonly value: string;
  /** See `pending/pending-rows.ts`. */
  readonly pending: string | null;
}

export interface Clearing {
  readonly removeRow: RemoveRow;
  /** Called with each batch before it is cleared. */
  readonly mayGo: (batch: BatchPosition) => void;
}

export interface SweepProgress {
  readonly last: Slot;
  readonly more: boolean;
}

/** For each reason to delete history: the first slot that readers of snapshots still need, or Infinity (SPEC L34). */
export interface HeldHistory {
  readonly unchanged: number;
  readonly expired: number;
  readonly compacted: number;
}

/** An expired batch is deleted, instead of overwritten, once it exceeds the history's limits by this percentage. */
const overduePercent = 10;

const columns = "slot, stamp, before, revision, outcomes, changes, value, pending";
const insertBatch = `INSERT OR REPLACE INTO batches (${columns}) VALUES (?, ?, ?, ?, ?, ?, ?, ?)`;
const overwriteBatch = `UPDATE batches SET (${columns}) = (?, ?, ?, ?, ?, ?, ?, ?) WHERE slot = ?`;
const selectPositions = "SELECT slot, stamp, before, revision FROM batches";

export class History {
  /** The batch that `timeOf` has found last. Only a hint, so it need not exist. */
  #timedSlot = 0;
  readonly #sql: Sql;
  readonly #limits: StoreLimits;
  #oldest: BatchPosition | null = null;
  #newest: BatchPosition | null = null;
  #firstKept = slot(1);
  #unchanged: UnchangedBatches;
  #held: HeldHistory = { unchanged: Infinity, expired: Infinity, compacted: Infinity };
  #latest = new LatestBatches();
  readonly #old: OldestBatches;
  readonly #longValues: LongTexts;

  constructor(sql: Sql, limits: StoreLimits, exists: boolean) {
    this.#sql = sql;
    this.#old = new OldestBatches(sql);
    this.#longValues = new LongTexts(sql, batchPieces);
    this.#unchanged = new UnchangedBatches(sql, limits, false);
    this.#limits = limits;
    if (exists) this.reload();
  }

  /** Reads the fields of this object from the table: at the start, and after a snapshot. */
  reload(): void {
    this.#latest = new LatestBatches();
    this.#old.forget();
    this.#unchanged = new UnchangedBatches(this.#sql, this.#limits, true);
    this.#oldest = this.#position(`${selectPositions} ORDER BY slot LIMIT 1`);
    this.#newest = this.#position(`${selectPositions} ORDER BY slot DESC LIMIT 1`);
    const [kept] = this.#sql.all(
      "SELECT slot FROM batches WHERE slot >= ? AND value IS NOT NULL ORDER BY slot LIMIT 1",
      this.#unchanged.firstKept,
    );
    this.#firstKept = slot(kept === undefined ? (this.#newest?.slot ?? 0) + 1 : numberIn(kept, "slot"));
  }

  get newest(): BatchPosition | null {
    return this.#newest;
  }

  get oldest(): BatchPosition | null {
    return this.#oldest;
  }

  /** The first slot that a peer can get from this replica. One past the newest slot if there is none. */
  get firstKeptSlot(): Slot {
    return slot(Math.max(this.#firstKept, this.#unchanged.firstKept));
  }

  /** The first revision whose events have not been cleared. 0 if nothing was cleared. */
  get clearedRevision(): Revision {
    // This follows from the oldest remaining batch, so it needs no row of its own.
    return revision(this.#oldest === null || this.#oldest.slot === 1 ? 0 : this.#oldest.before + 1);
  }

  /** Adds a batch, and clears old ones. */
  append(position: BatchPosition, { outcomes, changes, value, pending }: BatchContent, clearing: Clearing): void {
    const packed = this.#longValues.pack(position.slot, value);
    const row = [position.slot, position.stamp, position.before, position.revision, outcomes, changes, packed, pending];
    this.#newest = position;
    this.#latest.add({ slot: position.slot, value });
    const oldest = this.#oldest;
    this.#oldest ??= position;
    const overwrites = oldest !== null && this.#hasExpired(oldest, 0);
    if (overwrites) {
      clearing.mayGo(oldest);
      this.#clearOldest(clearing.removeRow, row);
    } else this.#sql.all(insertBatch, ...row);
    // Only rows well past their expiry are deleted. The margin leaves expired rows for a burst of batches to overwrite.
    const isOverdue = (old: BatchPosition): boolean => this.#hasExpired(old, overduePercent);
    this.#clearWhile(isOverdue, clearing, this.#limits.clearedBatchesPerApply - Number(overwrites));
  }

  /** Inserts a row from a snapshot. It lacks the encoded batch, and its outcomes arrive as rows of their own. */
  insert(row: BatchRow): void {
    this.#sql.all(insertBatch, row.slot, row.stamp, row.before, row.revision, null, row.changes, null, null);
  }

  /** Gives a slot in a gap the row of a batch that changed nothing, so that a loaded history can begin there. */
  fillGapAt(at: Slot): void {
    this.#sql.all(
      `INSERT OR IGNORE INTO batches (slot, stamp, before, revision) SELECT ?, stamp, revision, revision FROM batches
       WHERE slot < ? AND ? < (SELECT max(slot) FROM batches) ORDER BY slot DESC LIMIT 1`,
      at,
      at,
      at,
    );
  }

  /** Called after a snapshot, whose rows lack their batches. Each start would otherwise search all of them for one. */
  markLoaded(): void {
    if (this.#newest !== null) this.#unchanged.storeMark(this.#newest.slot);
  }

  insertPart({ slot: at, part, rows }: ChangesPart): void {
    this.#sql.all("INSERT OR REPLACE INTO changes (slot, part, rows) VALUES (?, ?, ?)", at, part, rows);
  }

  /** The remaining batches after a slot, in order. Only one is in memory at a time. */
  *appliedAfter(after: Slot): Generator<AppliedBatch, void> {
    const statement =
      "SELECT slot, before, revision, value, outcomes FROM batches WHERE slot > ? ORDER BY slot LIMIT 1";
    for (let at = after; ;) {
      const [row] = this.#sql.all(statement, at);
      if (row === undefined) return;
      at = slot(numberIn(row, "slot"));
      yield {
        slot: at,
        before: revision(numberIn(row, "before")),
        revision: revision(numberIn(row, "revision")),
        value: row["value"] === null ? null : this.#longValues.unpack(at, row, "value"),
        outcomes: row["outcomes"] === null ? null : textIn(row, "outcomes"),
      };
    }
  }

  /** Clears a few old batches without adding one. @param isEarly true for a batch that may go before it expires. */
  clearEarly(isEarly: (batch: BatchPosition) => boolean, clearing: Clearing): void {
    const isDue = (old: BatchPosition): boolean =>
      this.#hasExpired(old, 0) || (old.slot < this.#held.compacted && isEarly(old));
    this.#clearWhile(isDue, clearing, this.#limits.clearedBatchesPerApply);
  }

  #clearWhile(isDue: (batch: BatchPosition) => boolean, { removeRow, mayGo }: Clearing, atMost: number): void {
    for (let cleared = 0; cleared < atMost; cleared += 1) {
      const oldest = this.#oldest;
      if (oldest === null || oldest.slot === this.#newest?.slot || !isDue(oldest)) return;
      mayGo(oldest);
      this.#clearOldest(removeRow);
    }
  }

  /** Clears batches that changed no key. Only lagging replicas need them. @returns how many were examined. */
  clearUnchanged(): number {
    if (this.#oldest === null || this.#newest === null) return 0;
    return this.#unchanged.clear(this.#oldest, this.#newest, this.#held.unchanged, (batch) => {
      this.#old.forget(batch);
      this.#longValues.remove(batch, batch);
    });
  }

  /** The number of extra rows ("pieces") of the batches from this slot on that are too long for one row. */
  piecesFrom(from: number): number {
    return this.#longValues.countFrom(from);
  }

  /** True while a peer needs history that `sweep` would otherwise delete. */
  get isSweepHeld(): boolean {
    return this.#held.compacted < Infinity;
  }

  hold(held: HeldHistory): void {
    this.#held = held;
  }

  /**
   * Clears all batches before `first`, as the source of a snapshot has done. There may be gaps, because the source may
   * have cleared some batches before it sent them.
   */
  clearBefore(first: Slot, removeRow: RemoveRow): void {
    while (this.#oldest !== null && this.#oldest.slot < first && this.#oldest.slot !== this.#newest?.slot) {
      this.#clearOldest(removeRow);
    }
  }

  /** The encoded batches from the slot `from` on. The first one is returned whatever its size. */
  kept(from: Slot, maxBytes: number, maxRows: number): readonly KeptBatch[] {
    const taken: KeptBatch[] = [];
    let bytes = 0;
    for (let at = from; taken.length < maxRows && at <= (this.#newest?.slot ?? 0); at = slot(at + 1)) {
      const value = this.#latest.get(at) ?? this.#valueOf(at);
      bytes += utf8Length(value);
      if (taken.length > 0 && bytes > maxBytes) break;
      taken.push({ slot: at, value });
    }
    return taken;
  }

  #valueOf(at: Slot): string {
    const [row] = this.#sql.all("SELECT value FROM batches WHERE slot = ?", at);
    assert(row !== undefined, "L1 batch rows are contiguous");
    return this.#longValues.unpack(at, row, "value");
  }

  /** The outcomes of recent batches, which a restart loads into memory. One text per batch, oldest first. */
  recentOutcomes(now: LogTime): readonly string[] {
    const found: string[] = [];
    let below = (this.#newest?.slot ?? 0) + 1;
    while (below > 0) {
      const rows = this.#sql.all(
        "SELECT slot, stamp, outcomes FROM batches WHERE slot < ? ORDER BY slot DESC LIMIT 64",
        below,
      );
      below = 0;
      for (const row of rows) {
        if (numberIn(row, "stamp") + briefMs(this.#limits) < now) return found.reverse();
        below = numberIn(row, "slot");
        if (row["outcomes"] !== null) found.push(textIn(row, "outcomes"));
      }
    }
    return found.reverse();
  }

  rows(from: number, upTo: Slot, limit: number): readonly BatchRow[] {
    return this.#sql
      .all(
        `SELECT slot, stamp, before, revision, changes FROM batches WHERE slot >= ? AND slot <= ?
         ORDER BY slot LIMIT ? + 0`,
        from,
        upTo,
        limit,
      )
      .map((row) => ({
        ...positionIn(row),
        changes: row["changes"] === null ? null : textIn(row, "changes"),
      }));
  }

  /** One page of the changes that did not fit their batches' own rows, from `from` up to the slot `upTo`. */
  parts(from: { readonly slot: number; readonly part: number }, upTo: Slot, limit: number): readonly ChangesPart[] {
    return this.#sql
      .all(
        `SELECT slot, part, rows FROM changes WHERE (slot, part) >= (?, ?) AND slot <= ?
         ORDER BY slot, part LIMIT ? + 0`,
        from.slot,
        from.part,
        upTo,
        limit,
      )
      .map((row) => ({
        slot: slot(numberIn(row, "slot")),
        part: numberIn(row, "part"),
        rows: textIn(row, "rows"),
      }));
  }

  /** True if each remaining batch row begins at the revision of the row before it. Slots may have gaps. */
  followsOn(): boolean {
    const broken = this.#sql.all(
      `SELECT 1 AS one FROM batches AS a
       JOIN batches AS b ON b.slot = (SELECT min(slot) FROM batches WHERE slot > a.slot)
       WHERE b.before <> a.revision OR b.stamp < a.stamp LIMIT 1`,
    );
    return broken.length === 0;
  }

  /** True if the batch is beyond all limits of the history. @param percent prolongs each limit. */
  #hasExpired(old: BatchPosition, percent: number): boolean {
    const [newest, limits] = [this.#newest, this.#limits];
    const longer = (limit: number): number => limit + Math.floor((limit * percent) / 100);
    return (
      newest !== null &&
      old.slot < this.#held.expired &&
      old.revision <= newest.revision - longer(limits.historyRevisions) &&
      old.stamp <= newest.stamp - longer(limits.historyMs) &&
      old.slot <= newest.slot - longer(limits.keptSlots) &&
      // The outcomes of recent commands are reloaded from this row after a restart, so it must outlive their deadlines.
      old.stamp + briefMs(limits) < newest.stamp
    );
  }

  /** @param successor the column values of a new batch, which overwrites the cleared row. */
  #clearOldest(removeRow: RemoveRow, successor?: readonly SqlValue[]): void {
    const oldest = this.#oldest;
    assert(oldest !== null, "there is a batch to clear");
    const old = this.#old.from(oldest.slot);
    assert(old?.position.slot === oldest.slot, "L1 the oldest batch has its row");
    if (old.more) this.#forgetChanges(oldest.slot, removeRow);
    else if (old.changes !== null) eachSuperseded(changesIn(old.changes), removeRow);
    if (successor === undefined) this.#sql.all("DELETE FROM batches WHERE slot = ?", oldest.slot);
    else this.#sql.all(overwriteBatch, ...successor, oldest.slot);
    this.#longValues.remove(oldest.slot, oldest.slot);
    this.#oldest = this.#old.from(oldest.slot + 1)?.position ?? null;
    if (this.#firstKept <= oldest.slot) this.#firstKept = slot(oldest.slot + 1);
  }

  /**
   * Deletes the key rows that batches after `from` have replaced, for at most `atMost` batches. The batch rows remain.
   * @param until the sweep ends before the first batch that reaches this revision or exceeds this slot.
   * @returns the last processed slot, and whether there is more to do.
   */
  sweep(
    from: Slot,
    until: { readonly revision: Revision } | { readonly slot: Slot },
    atMost: number,
    removeRow: RemoveRow,
  ): SweepProgress {
    // The query has no condition on the revision, which has no index. With one, a search without a result would read
    // all batches.
    const rows = this.#sql.all(
      "SELECT slot, revision, changes FROM batches WHERE slot > ? ORDER BY slot LIMIT ? + 0",
      from,
      atMost,
    );
    let last = from;
    for (const row of rows) {
      const at = slot(numberIn(row, "slot"));
      const isBeyond = "slot" in until ? at > until.slot : numberIn(row, "revision") >= until.revision;
      if (isBeyond) return { last, more: false };
      // A sweep up to a slot completes a snapshot, so it cannot wait. No peer can fetch batches from its rows.
      if ("revision" in until && at > this.#held.compacted) return { last, more: true };
      last = at;
      if (row["changes"] === null) continue;
      this.#forgetChanges(last, removeRow);
      this.#sql.all("UPDATE batches SET changes = NULL WHERE slot = ?", last);
      this.#old.forget(last);
    }
    return { last, more: rows.length === atMost };
  }

  /** The changes of one batch, in order. Only one part is in memory at a time. */
  *changesOf(at: Slot): Generator<ChangedKey, void> {
    let [row] = this.#sql.all("SELECT changes AS rows FROM batches WHERE slot = ?", at);
    for (let part = 0; row !== undefined && row["rows"] !== null; part += 1) {
      yield* changesIn(textIn(row, "rows"));
      [row] = this.#sql.all("SELECT rows FROM changes WHERE slot = ? AND part = ?", at, part);
    }
  }

  /**
   * The first batch, from one slot on, that made this revision or a later one. Null if there is none. Slots and
   * revisions rise together, so a binary search skips batches that changed nothing.
   */
  batchOf(at: Revision, from: Slot = slot(0)): Pick<BatchPosition, "slot" | "revision"> | null {
    const [oldest, newest] = [this.#oldest, this.#newest];
    if (oldest === null || newest === null || newest.revision < at) return null;
    let [low, high] = [Math.max(oldest.slot, from), newest.slot as number];
    // The search tries `low` first, because that is usually the result.
    for (let middle = low; low < high; middle = Math.floor((low + high) / 2)) {
      if (this.#revisionAfter(middle) >= at) high = middle;
      else low = middle + 1;
    }
    return { slot: slot(low), revision: this.#revisionAfter(low) };
  }

  /** The log time of the batch that made this revision. Null if that batch was cleared, or does not exist yet. */
  timeOf(at: Revision): LogTime | null {
    if (this.#oldest === null) return null;
    const hasMade = (batch: BatchPosition): boolean => batch.before < at && at <= batch.revision;

    // A reader of the history asks for one revision after the other, so the last batch or the next one has most of them.
    const from = Math.max(this.#oldest.slot, this.#timedSlot);
    const near = this.#sql.all(`${selectPositions} WHERE slot >= ? ORDER BY slot LIMIT 2`, from).map(positionIn);
    const batch = near.find(hasMade) ?? this.#search(at);
    if (batch === null || !hasMade(batch)) return null;
    this.#timedSlot = batch.slot;
    return batch.stamp;
  }

  #search(at: Revision): BatchPosition | null {
    const found = this.batchOf(at);
    return found && this.#position(`${selectPositions} WHERE slot <= ? ORDER BY slot DESC LIMIT 1`, found.slot);
  }

  #revisionAfter(batch: number): Revision {
    // Batches without a row have changed nothing.
    const [row] = this.#sql.all("SELECT revision FROM batches WHERE slot <= ? ORDER BY slot DESC LIMIT 1", batch);
    assert(row !== undefined, "the oldest batch has its row");
    return revision(numberIn(row, "revision"));
  }

  #forgetChanges(at: Slot, removeRow: RemoveRow): void {
    eachSuperseded(this.changesOf(at), removeRow);
    this.#sql.all("DELETE FROM changes WHERE slot = ?", at);
  }

  #position(statement: string, ...bindings: readonly number[]): BatchPosition | null {
    const [row] = this.#sql.all(statement, ...bindings);
    return row === undefined ? null : positionIn(row);
  }
}

function changesIn(text: string): readonly ChangedKey[] {
  const changes = decodeChanges(text);
  assert(changes !== null, "a batch's changes must be readable");
  return changes;
}
