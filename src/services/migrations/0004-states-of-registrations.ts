/**
 * Finds the orphaned keys of a registry below format 4, and builds the transactions that repair them (SPEC S12). Each
 * transaction compares all that was read for it, so it does no harm if it is delayed, repeated, or built from an old
 * state. These transactions need only log semantics 1. Pure.
 */
import type { ByteString, LeaseId } from "../../support/brand.ts";
import type { Entry } from "../../store/shared/entry.ts";
import { covers, type Compare } from "../../store/shared/transaction.ts";
import { instanceOfLease } from "../checks/expired-checks.ts";
import { instanceStateIn, isLeftFromOtherKind } from "../checks/stored-states.ts";
import * as keys from "../keys.ts";
import type { CheckDefinition, CheckName, InstanceRef } from "../model.ts";
import { deleteKey, modifiedAt, txn, untie, type Transact } from "../parts.ts";
import type { RegistryReads } from "../bounded-reads.ts";
import { decodeInstance, decodeNodeCheck } from "../records.ts";
import { pinOf } from "../health.ts";

type Reads = Pick<RegistryReads, "get">;

/** @returns null if the entry needs no repair. */
export function repairOf(reads: Reads, entry: Entry): Transact | null {
  const own = keys.serviceKeyOf(entry.key);
  if (own?.type === "state") return repairState(reads, entry, own.ref, own.check);
  const indexed = keys.indexEntryOf(entry.key, entry.value);
  if (indexed !== null) return deleteUnlessListed(reads, entry, indexed.ref, ({ check }) => check === indexed.check);
  return covers(keys.allNodeStates, entry.key) ? repairNodeState(reads, entry) : null;
}

function repairState(reads: Reads, entry: Entry, ref: InstanceRef, name: CheckName): Transact | null {
  if (name === keys.maintenanceCheck(ref.instance)) {
    return entry.lease !== null && reads.get(keys.instanceKey(ref)) === null ? untieAsRead(entry) : null;
  }
  const state = instanceStateIn(entry, ref);
  if (state === null) return null;
  const counts = (one: CheckDefinition): boolean =>
    one.check === name && (one.kind !== "alias" || pinOf(state) !== null) && !isLeftFromOtherKind(state, one);
  return deleteUnlessListed(reads, entry, ref, counts);
}

/**
 * Detaches an instance's maintenance key from the instance's lease, which it has under semantics 1. This happens only when
 * the lease is due to end, so that an upgrade changes no revision of a consistent store.
 * @returns null if the lease has no maintenance key.
 */
export function maintenanceTiedTo(reads: Pick<RegistryReads, "get" | "leaseKeys">, lease: LeaseId): Transact | null {
  const ref = instanceOfLease(reads, lease);
  const entry = ref === null ? null : reads.get(keys.stateKey(ref, keys.maintenanceCheck(ref.instance)));
  return entry?.lease === lease ? untieAsRead(entry) : null;
}

const untieAsRead = (entry: Entry): Transact => txn([unchanged(entry.key, entry)], [untie(entry.key)]);

/**
 * Deletes a state or index entry whose instance has no such check. An unreadable record may be of a newer version, and
 * keeps its keys.
 */
function deleteUnlessListed(
  reads: Reads,
  entry: Entry,
  ref: InstanceRef,
  owns: (check: CheckDefinition) => boolean,
): Transact | null {
  const key = keys.instanceKey(ref);
  const instance = reads.get(key);
  const isListed = instance !== null && (decodeInstance(instance.value)?.checks.some(owns) ?? true);
  return isListed ? null : deleteIf(entry, unchanged(key, instance));
}

/** Deletes the state key of a node's check, unless the check exists and is a ttl check: only those have such a key. */
function repairNodeState(reads: Reads, entry: Entry): Transact | null {
  const named = keys.nodeCheckOf(entry.key);
  if (named === null) return null;
  const key = keys.nodeCheckKey(named.node, named.check);
  const check = reads.get(key);
  const isListed = check !== null && (decodeNodeCheck(check.value)?.definition.kind ?? "ttl") === "ttl";
  return isListed ? null : deleteIf(entry, unchanged(key, check));
}

const deleteIf = (entry: Entry, owner: Compare): Transact =>
  txn([unchanged(entry.key, entry), owner], [deleteKey(entry.key)]);

const unchanged = (key: ByteString, read: Entry | null): Compare => modifiedAt(key, read?.modRevision ?? 0);
