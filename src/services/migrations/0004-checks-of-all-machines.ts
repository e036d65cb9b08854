/**
 * In version 0.1.0 a check of `agentNode`, the node that many machines share, counted for all its instances. Checks
 * that are registered since then count for none. A check that version 0.1.0 stored keeps its effect until a client
 * removes it (SPEC S12). Pure.
 */
import type { Entry } from "../../store/shared/entry.ts";
import type { ByteString } from "../../support/brand.ts";
import * as keys from "../keys.ts";
import type { CheckName, CheckView } from "../model.ts";
import { one, putInTxn, txn, type Transact } from "../parts.ts";

interface Reads {
  readonly registryFormat: { readonly originalRevision: number };
  get(key: ByteString): Entry | null;
}

function isMarked(reads: Reads, check: CheckName, definition: Entry): boolean {
  return (reads.get(keys.originalCheckKey(check))?.modRevision ?? 0) > definition.createRevision;
}

/**
 * Builds the transaction that marks a check as stored by version 0.1.0. The mark is needed because the store knows only
 * until its next start which keys that version wrote.
 * @returns null unless the entry needs a mark.
 */
export function markOf(reads: Reads, entry: Entry): Transact | null {
  const named = keys.nodeCheckOf(entry.key);
  if (named === null || entry.key !== keys.nodeCheckKey(keys.agentNode, named.check)) return null;
  if (entry.createRevision > reads.registryFormat.originalRevision || isMarked(reads, named.check, entry)) return null;
  const operand = { type: "create", number: entry.createRevision } as const;
  const mark = putInTxn(keys.originalCheckKey(named.check), new Uint8Array(0), null);
  return txn([{ range: one(entry.key), result: "equal", operand }], [mark]);
}

/**
 * Decides which instances a check of `agentNode` counts for. Version 0.2.0 left no marks, but only version 0.1.0 can
 * have stored a maintenance of this node. An unmarked maintenance counts only for instances that are older than it: it
 * has long had no effect, and must not suddenly take newer instances out of service.
 * @returns the revision before which an instance must have been created for the check to count.
 */
export function cutoffRevisionOf(reads: Reads, { definition: { check }, modRevision }: CheckView): number {
  const definition = reads.get(keys.nodeCheckKey(keys.agentNode, check));
  if (definition === null) return 0;
  if (definition.createRevision <= reads.registryFormat.originalRevision || isMarked(reads, check, definition))
    return Infinity;
  return check === keys.nodeMaintenanceCheck ? modRevision : 0;
}
