/**
 * A check of `agentNode`, the node that many machines share, counts for none of its instances. The exception is an
 * "original" check, which was stored while the log had only semantics 1. It counts for all instances of the node, until
 * a client removes it (SPEC S12). Pure.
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
 * Builds the transaction that marks a check as original. The mark is needed because the store knows only until its next
 * start which keys are original.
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

/** Decides, for one lookup, whether a check of `agentNode` still counts for an instance. Reads once for each check. */
export class LegacyAgentChecks {
  readonly #reads: Reads;
  /** A check counts for the instances that were created before its cutoff revision. */
  readonly #cutoffs = new Map<CheckView, number>();

  constructor(reads: Reads) {
    this.#reads = reads;
  }

  countsFor(check: CheckView, instance: Pick<Entry, "createRevision">): boolean {
    const cutoff = this.#cutoffs.getOrInsertComputed(check, () => cutoffOf(this.#reads, check));
    return instance.createRevision < cutoff;
  }
}

const [noInstance, everyInstance] = [0, Infinity];

function cutoffOf(reads: Reads, { definition: { check }, modRevision }: CheckView): number {
  const definition = reads.get(keys.nodeCheckKey(keys.agentNode, check));
  if (definition === null) return noInstance;

  const isOriginal = definition.createRevision <= reads.registryFormat.originalRevision;
  if (isOriginal || isMarked(reads, check, definition)) return everyInstance;

  // A maintenance of this node is always original. It has no mark if the log left semantics 1 before this migration ran.
  // It has then had no effect since, and must not suddenly take newer instances out of service.
  return check === keys.nodeMaintenanceCheck ? modRevision : noInstance;
}
