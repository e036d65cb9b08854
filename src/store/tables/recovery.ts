/**
 * Rebuilds the key rows that were still waiting in memory at a restart (`write-behind.ts`). The stored batches have the
 * commands and their outcomes, which contain all data of the row of a put without a lease. Their lists of changes have the
 * deletions of expired keys (SPEC L9).
 */
import { assert } from "../../support/assert.ts";
import type { Revision } from "../../support/brand.ts";
import { decodeBatch } from "../commands/batch-codec.ts";
import type { Batch, Command, Operation } from "../shared/command.ts";
import type { AppliedBatch, History } from "../engine/history/history.ts";
import { settingSpace } from "../shared/key-space.ts";
import type { Keys } from "../engine/keys/keys.ts";
import { deletionAt } from "../engine/keys/row.ts";
import { decodeBrief } from "./outcomes.ts";
import { WaitingRow } from "../engine/keys/write-behind.ts";

type Put = Extract<Operation, { readonly type: "put" }>;

/**
 * The largest value whose row may be written later. Larger ones nearly fill a page, so waiting saves nothing. The limit
 * may be raised but never lowered, because rows that were delayed under a higher limit must be restored, too.
 */
const waitingBytes = 256;

/** True if the row of this put may be written later: it is small, and the batch's row contains all of its data. */
export const mayWait = (put: Put): boolean =>
  (put.text ?? put.value).length <= waitingBytes &&
  put.lease === undefined &&
  put.tie === undefined &&
  put.ttl === undefined &&
  put.keepsLease === undefined &&
  put.needs === undefined &&
  // A restart could not restore a setting's row, because the batch contains a `move` or `quota`, not a put.
  !put.key.startsWith(settingSpace);

/** Restores the rows that may not have been written before the restart. */
export function restoreRows(keys: Keys, history: History): void {
  const [written, newest] = [keys.written, history.newest];
  if (written === null || newest === null) return;
  let characters = 0;
  for (const batch of history.appliedAfter(written.slot)) {
    characters += batch.value?.length ?? 0;
    for (const row of rowsIn(batch, history)) keys.restore(row);
  }
  keys.restored(newest, characters);
}

/** In the order of their revisions. */
function rowsIn({ slot, before, revision, value, outcomes }: AppliedBatch, history: History): readonly WaitingRow[] {
  if (value === null || before === revision) return [];
  const batch = decodeBatch(value);
  assert("commands" in batch, "L9 a batch that was applied can be read again");
  const rows = [...putsIn(batch, decodeBrief(outcomes ?? "[]"), before)];
  if (!batch.commands.some(({ operation }) => operation.type === "expire-keys")) return rows;
  // The batch's other deletions are in the table already. Restoring them too does no harm.
  for (const { key, mod, deleted } of history.changesOf(slot))
    if (deleted) rows.push(new WaitingRow(key, deletionAt(mod), null));
  return rows.sort((a, b) => a.modRevision - b.modRevision);
}

function* putsIn(batch: Batch, brief: ReturnType<typeof decodeBrief>, before: Revision): Generator<WaitingRow, void> {
  const commands = new Map<string, Command>(batch.commands.toReversed().map((command) => [command.id, command]));
  let last = before;
  for (const { id, outcome } of brief) {
    const operation = commands.get(id)?.operation;
    if (operation?.type !== "put" || outcome.type !== "put" || outcome.renewedOnly || !mayWait(operation)) continue;
    const { revision: modRevision, version, createRevision } = outcome;
    // Skips a repeated command, whose outcome is that of an earlier command in this or an earlier batch.
    if (modRevision <= last) continue;
    last = modRevision;
    yield new WaitingRow(operation.key, { modRevision, createRevision, version }, operation.text ?? operation.value);
  }
}
