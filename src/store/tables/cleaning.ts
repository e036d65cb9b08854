/**
 * Deletes rows that no read needs any more, a few with each batch. Near its quota a replica may refuse writes, so it
 * then also deletes without new batches, including compacted batches. The store's contents do not change (SPEC L2, O5).
 */
import { slot, type Slot } from "../../support/brand.ts";
import { limits } from "../../support/limits.ts";
import { decodeBrief } from "./outcomes.ts";
import { briefMs } from "../shared/store-limits.ts";
import type { StoreTables } from "./tables.ts";
import type { BatchPosition } from "../engine/history/batch-position.ts";
import type { RemoveRow } from "../engine/history/changes.ts";
import type { BatchContent, Clearing } from "../engine/history/history.ts";

/** Stores the row of an applied batch, and deletes some old rows. */
export function appendBatch(tables: StoreTables, position: BatchPosition, content: BatchContent): void {
  clean(tables, position, (clearing) => tables.history.append(position, content, clearing));
  tables.pending.clearedBefore(tables.history.firstKeptSlot);
}

/** @param position the position of the newest batch. @returns the number of batches and key rows that were deleted. */
function clean(tables: StoreTables, position: BatchPosition, clearBatches: (clearing: Clearing) => void): number {
  const { history, compaction } = tables;
  let unchanged = 0;
  const deleted = deleteRows(tables, position, (clearing) => {
    clearBatches(clearing);
    unchanged = history.clearUnchanged();
    compaction.sweep(history, clearing.removeRow);
  });
  return deleted + unchanged;
}

/** Gives `work` the functions that delete batches and key rows safely. @returns how many it has deleted. */
export function deleteRows(tables: StoreTables, position: BatchPosition, work: (clearing: Clearing) => void): number {
  const { keys, clearedDeletions } = tables;
  let deleted = 0;
  const removeRow: RemoveRow = (key, mod, deletion) => {
    // L9: rows that still wait in memory are written first. Otherwise a restart would rebuild the removed row.
    if (mod > (keys.written?.revision ?? Infinity)) keys.settle(position);
    keys.remove(key, mod);
    if (deletion) clearedDeletions.note(key, mod);
    deleted += 1;
  };
  const mayGo = ({ slot: batch, stamp }: BatchPosition): void => {
    // L9: all key rows of this batch are written before it is deleted, because a restart rebuilds them from the batch.
    if (batch > (keys.written?.slot ?? Infinity)) keys.settle(position);
    if (stamp + briefMs(tables.limits) >= position.stamp) keepOutcomes(tables, batch, position);
    deleted += 1;
  };
  work({ removeRow, mayGo });
  clearedDeletions.flush();
  return deleted;
}

/** X1: copies the unexpired command outcomes out of a batch that will be deleted, so that they survive a restart. */
function keepOutcomes({ history, outcomes }: StoreTables, batch: Slot, { stamp: now }: BatchPosition): void {
  const [row] = history.appliedAfter(slot(batch - 1));
  for (const one of decodeBrief(row?.outcomes ?? "[]")) {
    const isNeeded = one.deadline >= now && one.deadline > (outcomes.stored(one.id)?.deadline ?? 0);
    if (isNeeded) outcomes.write({ ...one, fingerprint: null });
  }
}

export type ReclaimScope = "unused" | "old-history";

/**
 * Frees space early: deletes a bounded number of rows that no read needs. That includes the batch of the compacted
 * revision itself, which is otherwise kept. A watch from that revision then gets `revision-compacted`, and so does a
 * read at it after the next change.
 * @param keptMs batches of this last span of log time stay, for peers that have not received them yet.
 * @param scope with `old-history`, batches older than `historyMs` go too, however few revisions then remain.
 * @returns true if another step may delete more.
 */
export function reclaim(tables: StoreTables, keptMs: number, scope: ReclaimScope): boolean {
  const { history, compaction, outcomes, sessions, rateLimits } = tables;
  const { newest } = history;
  if (newest === null) return false;
  tables.pending.pause();
  // Y12: during a restore, batches that change no key go early, too, because they carry the backup's pages.
  const isRestoring = tables.restores.state.running !== null;
  const isOld = (batch: BatchPosition): boolean =>
    scope === "old-history" && batch.stamp + tables.limits.historyMs <= newest.stamp;
  const isUnused = (batch: BatchPosition): boolean =>
    (batch.revision <= compaction.compacted || isOld(batch) || (isRestoring && batch.before === batch.revision)) &&
    batch.stamp + keptMs <= newest.stamp &&
    !compaction.keeps(batch, newest.stamp);
  for (
    let [round, deleted] = [0, 0];
    round < limits.store.reclaimRounds && deleted < limits.store.reclaimRows;
    round += 1
  ) {
    const cleaned = clean(tables, newest, (clearing) => history.clearEarly(isUnused, clearing));
    const isSweeping = [outcomes, sessions, rateLimits].map((one) => one.sweep(newest.stamp)).includes(true);
    if (cleaned === 0 && !isSweeping) return false;
    deleted += cleaned;
  }
  return true;
}
