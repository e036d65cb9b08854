/** A lease as the store holds it. Times are log times: they come from the timestamps of the applied log. */
import type { LeaseId } from "../../../support/brand.ts";

export interface Lease {
  readonly id: LeaseId;
  readonly ttlMs: number;
  /**
   * The log slot that granted or last renewed the lease. An `expire` command names it as a condition. A counter would
   * restart when a lease is created again, so a delayed `expire` for the first lease could end the second.
   */
  readonly renewal: number;
  readonly renewedAt: number;
  /** True if a `grant` created the lease. It then lives on without keys. Other leases end with their last key. */
  readonly granted: boolean;
  /** The group, such as a region's workers, whose missed renewals are counted together (SPEC H1), or null. */
  readonly group: string | null;
  /**
   * The log time until which an expired lease is kept because most of its group has not renewed: it is "suspect"
   * (SPEC H1). Null: not suspect. 0: the lease has ended, and has keys left to delete (SPEC E5).
   */
  readonly heldUntil: number | null;
  /** True if Synod made the last renewal, as the owner may have been cut off (SPEC E4). Never set with `heldUntil`. */
  readonly graced?: true;
  /** True for a "key lease": a write with a ttl has created it, and nobody has renewed it (SPEC E15). */
  readonly ofKey?: true;
}

export interface LeaseGroup {
  readonly leases: number;
  /** The number of the group's leases that are overdue for renewal or suspect (`isMissing`). */
  readonly missing: number;
}
