/**
 * Frees the space of a compaction while no batches arrive, also far below the quota (SPEC O5). Unlike `reclaim`, it keeps
 * the batch of the compacted revision, so that reads and watches can still begin at that revision.
 */
import type { BatchPosition } from "../engine/history/batch-position.ts";
import { limits } from "../../support/limits.ts";
import { eachSuperseded, type ChangedKey } from "../engine/history/changes.ts";
import { deleteRows } from "./cleaning.ts";
import type { StoreTables } from "./tables.ts";

/** A compacted batch has a copy of each value. It stays until all peers have it, or one would need a snapshot. */
const isUnneeded = (batch: BatchPosition, compacted: number, peersSlot: number): boolean =>
  batch.revision < compacted && batch.slot <= peersSlot;

/**
 * True if `freeCompacted` has work. It waits for open snapshots, whose readers may have got a part of the rows, and for
 * peers that fetch the batches after their snapshots.
 */
export function mayFreeCompacted({ history, compaction, snapshots, notes }: StoreTables, peersSlot: number): boolean {
  const { compacted } = compaction;
  if (snapshots.size > 0 || history.isSweepHeld) return false;
  if (history.oldest === null || history.oldest.before >= compacted) return false;
  return isUnneeded(history.oldest, compacted, peersSlot) || notes.get("freed-revision") !== String(compacted);
}

/** Deletes a bounded number of rows. */
export function freeCompacted(tables: StoreTables, peersSlot: number): void {
  const { history, compaction, notes } = tables;
  const { newest } = history;
  if (newest === null) return;
  // L30: the batches may hold pending rows.
  tables.pending.flush();
  let deleted = 0;
  for (let round = 0; round < limits.store.reclaimRounds && deleted < limits.store.reclaimRows; round += 1) {
    const { oldest } = history;
    const { swept } = compaction;
    deleted += deleteRows(tables, newest, (clearing) => {
      history.clearEarly((batch) => isUnneeded(batch, compaction.compacted, peersSlot), clearing);
      // The sweep writes the row of each batch, so it handles only the batches that stay.
      if (history.oldest === oldest) compaction.sweep(history, clearing.removeRow);
    });
    if (history.oldest !== oldest || compaction.swept !== swept) continue;
    // This comes last, because a key would reappear if its deletion went before its older rows.
    deleteRows(tables, newest, ({ removeRow }) => eachSuperseded(compactedChanges(tables), removeRow));
    notes.set("freed-revision", String(compaction.compacted));
    return;
  }
}

/** The changes before the compacted revision that share its batch. A watch can still ask for the later ones. */
function* compactedChanges({ history, compaction: { compacted } }: StoreTables): Generator<ChangedKey, void> {
  const batch = history.batchOf(compacted);
  if (batch === null) return;
  for (const change of history.changesOf(batch.slot)) {
    if (change.mod < compacted) yield change;
  }
}
