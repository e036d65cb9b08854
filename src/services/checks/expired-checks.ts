/**
 * Decides what happens to the states of checks when the lease of a check or of an instance ends. An expired ttl check
 * leaves a critical state (SPEC E3). An expired instance leaves no states. Called when a replica proposes the end of a
 * lease. Never reads a clock.
 */
import type { LeaseId } from "../../support/brand.ts";
import type { Operation, Remainder } from "../../store/shared/command.ts";
import * as keys from "../keys.ts";
import { expiredState } from "../health.ts";
import type { InstanceRef } from "../model.ts";
import { deleteKey, one, txn } from "../parts.ts";
import type { RegistryReads } from "../bounded-reads.ts";
import { decodeStored, encodeState } from "../records.ts";

/**
 * The critical state that replaces a ttl check's state when its lease ends.
 * @returns null if the lease's keys are simply deleted: it is not the lease of a check, or the instance is gone.
 */
export function remainderOf(reads: Pick<RegistryReads, "get" | "leaseKeys">, lease: LeaseId): Remainder | null {
  if (!keys.isCheckLease(lease)) return null;
  const [stateKey] = reads.leaseKeys(lease, 1);
  const state = stateKey === undefined ? null : keys.serviceKeyOf(stateKey);
  if (state?.type !== "state") return null;
  const beside = keys.instanceKey(state.ref);
  const entry = reads.get(beside);
  const stored = entry === null ? null : decodeStored(entry.value);
  // In a record without `storesExpiry`, a missing state means "expired". So its expiry must leave no state.
  if (stored?.storesExpiry !== true) return null;
  const isListed = stored.record.checks.some(({ kind, check }) => kind === "ttl" && check === state.check);
  return isListed ? { value: encodeState(expiredState), beside } : null;
}

/** The instance that owns a lease. @returns null if the lease belongs to no instance. */
export function instanceOfLease(reads: Pick<RegistryReads, "leaseKeys">, lease: LeaseId): InstanceRef | null {
  const [first] = keys.isInstanceLease(lease) ? reads.leaseKeys(lease, 1, keys.allServices.key) : [];
  return first === undefined ? null : (keys.serviceKeyOf(first)?.ref ?? null);
}

/**
 * The command that follows the end of an instance's lease (SPEC S8). It deletes the states that ttl checks have under leases of
 * their own, unless the instance still exists. @returns null if there are none.
 */
export function statesLeftBy(reads: Pick<RegistryReads, "get" | "leaseKeys">, lease: LeaseId): Operation | null {
  const ref = instanceOfLease(reads, lease);
  if (ref === null) return null;
  const key = keys.instanceKey(ref);
  const entry = reads.get(key);
  const checks = entry === null ? [] : (decodeStored(entry.value)?.record.checks ?? []);
  const states = checks.map(({ check }) => keys.stateKey(ref, check));
  const left = states.filter((state) => (reads.get(state)?.lease ?? lease) !== lease);
  if (left.length === 0) return null;
  const isGone = { range: one(key), result: "equal", operand: { type: "version", number: 0 } } as const;
  return txn([isGone], left.map(deleteKey));
}
