/**
 * Counts the leases of each lease group, such as a region's workers, and how many are "missing": overdue for renewal
 * (SPEC H1, J18). The table is counted when a batch needs it, and the counts are updated with each change of a lease. They
 * serve further batches until the next lease becomes missing, so the end of a large group needs few counts.
 */
import type { LogTime } from "../../../support/brand.ts";
import type { Lease, LeaseGroup } from "./lease.ts";
import { isMissing, missingFrom } from "./rules.ts";

/** Separates the group from the lease's owner in a name `group#owner`. A stored name may have no owner. */
export const ownerMark = "#";

const emptyGroup: LeaseGroup = { leases: 0, missing: 0 };

export class LeaseGroups {
  /** The counts are wrong from this log time on, at which another lease may become missing. */
  validUntil: number;
  readonly #now: LogTime;
  readonly #groups: Map<string, LeaseGroup>;

  constructor(now: LogTime, counted: Iterable<readonly [string, LeaseGroup]>, validUntil: number) {
    this.validUntil = validUntil;
    this.#now = now;
    this.#groups = new Map(counted);
  }

  /** The counts of a group. For `group#owner` they count owners. An owner is missing if all of its leases are. */
  of(name: string): LeaseGroup {
    const prefix = name.slice(0, name.indexOf(ownerMark) + 1);
    if (prefix === "") return this.#counted(name);
    const owners = [...this.#groups].filter(([other, { leases }]) => leases > 0 && other.startsWith(prefix));
    return { leases: owners.length, missing: owners.filter(([, one]) => one.missing === one.leases).length };
  }

  #counted(name: string): LeaseGroup {
    return this.#groups.get(name) ?? emptyGroup;
  }

  /** Updates the counts after a lease has changed. Null: it did not exist before, or does not exist any more. */
  changed(before: Lease | null, after: Lease | null): void {
    this.#add(before, -1);
    this.#add(after, 1);
    if (after !== null && !isMissing(after, this.#now)) this.validUntil = Math.min(this.validUntil, missingFrom(after));
  }

  #add(lease: Lease | null, by: 1 | -1): void {
    if (lease === null || lease.group === null) return;
    const { leases, missing } = this.#counted(lease.group);
    this.#groups.set(lease.group, {
      leases: leases + by,
      missing: isMissing(lease, this.#now) ? missing + by : missing,
    });
  }
}
