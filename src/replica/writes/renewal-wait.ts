/**
 * Decides how long the leader lets a renewal wait for others, so that they share one batch. The store may be behind the
 * commands before it, but a wrong decision only costs time or money. Used by `admission.ts` and `replica.ts`. Upholds E9.
 */
import { equalBytes } from "../../support/bytes.ts";
import type { LeaseId } from "../../support/brand.ts";
import { limits } from "../../support/limits.ts";
import type { Operation, Outcome } from "../../store/commands/command.ts";
import type { Store } from "../../store/store.ts";
import type { Step } from "../step.ts";

type Leases = Pick<Store, "get" | "lease" | "nextNearEnd">;

/** @param latest in steady time. @returns the steady time until which the command may wait. */
export function waitsUntil(store: Leases, { now, logNow }: Step, operation: Operation, latest: number): number {
  if (latest <= now) return now;
  const id = renewedBy(store, operation);
  const lease = id === null ? null : store.lease(id);
  if (lease === null || lease.heldUntil !== null || lease.graced === true) return now;
  if (lease.ttlMs < limits.waitingTtlMs) return now;
  const ageMs = Math.min(lease.ttlMs * limits.waitingTtlShare, limits.waitingAgeMs);
  const until = Math.min(lease.renewedAt + ageMs, store.nextNearEnd(logNow));
  return Math.min(latest, now + until - logNow);
}

/** True if the command has only renewed leases. */
export const isRenewal = (outcome: Outcome): boolean =>
  outcome.type === "renewed" ||
  (outcome.type === "put" && outcome.renewedOnly && (outcome.others ?? 0) <= outcome.revision);

/** The lease of an operation that seems to change nothing else. Null for any other operation. */
function renewedBy(store: Leases, operation: Operation): LeaseId | null {
  if (operation.type === "renew") return operation.lease;
  const parts = operation.type === "atomic" ? operation.required : [operation];
  const puts = parts.filter((part) => part.type === "put");
  const isUnchanged = puts.every(({ key, value, lease, keepIfEqual }) => {
    const entry = store.get(key);
    const hasSameTtl = lease !== undefined && store.lease(lease.id)?.ttlMs === lease.ttlMs;
    return keepIfEqual === true && hasSameTtl && entry?.lease === lease.id && equalBytes(entry.value, value);
  });
  return isUnchanged ? (puts[0]?.lease?.id ?? null) : null;
}
