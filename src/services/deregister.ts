/** Builds the commands that remove instances, nodes and checks of nodes, with all of their keys (SPEC S2). Pure. */
import type { Compare } from "../store/shared/transaction.ts";
import * as keys from "./keys.ts";
import type { CheckName, InstanceRef, NodeName } from "./model.ts";
import {
  deleteKey,
  deleteRange,
  deleteUnlisted,
  exists,
  notAfter,
  one,
  refuseUnless,
  txn,
  unindex,
  untie,
  type Transact,
} from "./parts.ts";

/**
 * Removes an instance. Its maintenance ends also if the instance is gone already. The outcome states whether it
 * existed.
 * @param named the instance's checks that have an entry in the index of check names. An index entry that stayed would
 * keep the instance's lease alive.
 * @param readAt the revision at which those checks were read. The command is refused if the instance has changed since.
 */
export function deregister(ref: InstanceRef, named: readonly CheckName[], readAt: number | null = null): Transact {
  const key = keys.instanceKey(ref);
  const rest = [deleteRange(keys.statesRange(ref)), ...unindex(ref, named)];
  const unchanged = readAt === null ? [] : [refuseUnless([notAfter(one(key), "mod", readAt)])];
  return txn(exists(key), [...unchanged, deleteKey(key), ...rest], rest);
}

/**
 * Removes an instance whose check has failed for too long. Its maintenance state stays, because only a client ends it
 * (S8). A state that was written under log semantics 1 has the instance's lease, so it is detached to let the lease end.
 */
export function removeDead(ref: InstanceRef, named: readonly CheckName[], onlyIf: readonly Compare[]): Transact {
  const key = keys.instanceKey(ref);
  const maintenance = keys.stateKey(ref, keys.maintenanceCheck(ref.instance));
  const untieIfSet = txn(exists(maintenance), [untie(maintenance)]);
  const success = [deleteKey(key), deleteUnlisted(ref, []), untieIfSet, ...unindex(ref, named)];
  return txn([...exists(key), ...onlyIf], success);
}

/**
 * Ends the maintenance of an instance that is gone. Without effect if the instance has registered again, because a
 * client may have started its maintenance since.
 */
export const endLeftoverMaintenance = (ref: InstanceRef): Transact =>
  txn(exists(keys.instanceKey(ref)), [], [deleteKey(keys.stateKey(ref, keys.maintenanceCheck(ref.instance)))]);

/**
 * Removes a node with its checks and instances. The transaction fails if a check was added to the index of check names
 * after `readAt`.
 */
export function removeNode(node: NodeName, instances: readonly InstanceRef[], readAt: number): Transact {
  const index = keys.checkIndexRange(node);
  const own = [one(keys.nodeKey(node)), keys.nodeChecksRange(node), keys.nodeStatesRange(node), index];
  const ranges = [...own, ...instances.flatMap((ref) => [one(keys.instanceKey(ref)), keys.statesRange(ref)])];
  return txn([notAfter(index, "mod", readAt)], ranges.map(deleteRange));
}

export function removeNodeCheck(node: NodeName, check: CheckName): Transact {
  const key = keys.nodeCheckKey(node, check);
  const mark = keys.sameNode(node, keys.agentNode) ? [keys.originalCheckKey(check)] : [];
  return txn(exists(key), [key, keys.nodeStateKey(node, check), ...mark].map(deleteKey));
}
