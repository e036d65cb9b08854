/**
 * The rules of leases as pure functions. Times come from the log. If most leases of a group miss their renewals, an
 * expired lease becomes "suspect": it is kept until `heldUntil`. A "grace" is a renewal by Synod in place of the owner.
 */
import type { LogTime } from "../../../support/brand.ts";
import type { ExpiryGuard } from "../../shared/command.ts";
import type { KeyTtl } from "../../shared/transaction.ts";
import type { LeaseGroup, Lease } from "./lease.ts";
import { latestTime } from "../../../support/json/json-shape.ts";
import { limits } from "../../../support/limits.ts";

/** The first log time at which a lease may end if it is not renewed. */
export const endOf = ({ renewedAt, ttlMs, heldUntil }: Omit<Lease, "id">): number =>
  Math.max(renewedAt + ttlMs, heldUntil ?? 0);

/** E20: true if a write names an instant of expiry that log time has reached. */
export const hasPassed = (ttl: KeyTtl | undefined, now: LogTime): boolean =>
  ttl !== undefined && "expires" in ttl && ttl.expires <= now;

/**
 * The term of the key lease that a write creates at `now`. A lease that ends at an instant gets a ttl of whole seconds
 * within the usual limit, because the APIs show it. Its start is chosen so that its end is exact (E20).
 */
export function termOf(ttl: KeyTtl, now: LogTime): Pick<Lease, "ttlMs" | "renewedAt"> {
  if ("ms" in ttl) return { ttlMs: ttl.ms, renewedAt: now };
  const seconds = Math.min(Math.ceil((ttl.expires - now) / 1000), limits.store.leaseSecondsMax);
  const renewedAt = Math.max(0, ttl.expires - seconds * 1000);
  return { ttlMs: ttl.expires - renewedAt, renewedAt };
}

/** E9: the time from which a lease counts as near its end. The query in `leases.ts` must compute the same time. */
export const nearEndOf = (lease: Lease): number =>
  endOf(lease) - Math.min(Math.floor((lease.ttlMs * 3) / 5), limits.renewals.nearEndMs);

/** E5: true if the lease has ended, but still has keys to delete. `heldUntil` 0 marks that, as no hold ends at 0. */
export const isEnding = ({ heldUntil }: Pick<Lease, "heldUntil">): boolean => heldUntil === 0;

/** E1: true if the lease has run out and `renewal` is still its last. Either check alone could end a renewed lease. */
export const mayEnd = (lease: Lease, renewal: number, now: LogTime): boolean =>
  lease.renewal === renewal && (isEnding(lease) || now >= endOf(lease));

/**
 * H1: true if the lease is overdue for renewal: a healthy owner renews within half the time to live. A grace does not
 * show that the owner is alive. The query in `leases.ts` has the same condition.
 */
export const isMissing = (lease: Lease, now: LogTime): boolean =>
  lease.heldUntil !== null || lease.graced === true || missingFrom(lease) <= now;

export const missingFrom = ({ renewedAt, ttlMs }: Lease): number => renewedAt + Math.ceil(ttlMs / 2);

/**
 * E4: the log times at which Synod must be available for the owner to renew. The first is enough for an owner that
 * renews after each third of the ttl. The second is for slower owners. The query in `leases.ts` has the same times.
 */
export const checkpointsOf = ({ renewedAt, ttlMs }: Pick<Lease, "renewedAt" | "ttlMs">): readonly [number, number] => [
  renewedAt + Math.floor(ttlMs / 2),
  renewedAt + Math.floor((ttlMs * 7) / 8),
];

/** E2: true if the `expire` predates the lease becoming suspect, as only then it has a guard. It must be ignored. */
export const isOutdated = ({ heldUntil }: Lease, { guard }: { readonly guard?: ExpiryGuard }): boolean =>
  heldUntil !== null && guard !== undefined;

/** E4: a lease gets one grace after each renewal by its owner. A suspect lease and a key lease get none. */
export const mayGetGrace = (lease: Lease, renewal: number): boolean =>
  lease.renewal === renewal && lease.graced !== true && lease.heldUntil === null && lease.ofKey !== true;

/** H1: true if so many of a group's leases are missing that their owners are more likely cut off than dead. */
export const isMassExpiry = ({ leases, missing }: LeaseGroup, { percent, atLeast }: ExpiryGuard): boolean =>
  leases >= atLeast && 100 * missing > percent * leases;

/** H1: the log time at which a lease that becomes suspect now ends, unless it is renewed. */
export const holdEnd = ({ ttlMs }: Lease, { holdTtls }: ExpiryGuard, now: LogTime): number =>
  Math.min(now + holdTtls * ttlMs, latestTime);

/** E22: the ids of the leases of locks, elections and Consul's sessions begin like this. Other clients wait for their end. */
export const awaitedPrefixes = ["election/", "lock/", "session/"] as const;
export const isAwaited = (id: string): boolean => awaitedPrefixes.some((prefix) => id.startsWith(prefix));
