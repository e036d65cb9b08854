/**
 * Knows which leases end next. The table `leases` has no index by time, which would add a written row to each renewal. So
 * a search reads every row. Once a lease is due, one search also finds all that end soon after it. They stay in memory
 * until they change, and ending them batch by batch needs no further search. No outcome depends on this file.
 */
import type { LeaseId } from "../../../support/brand.ts";
import { limits } from "../../../support/limits.ts";
import type { Lease } from "./lease.ts";
import { endOf } from "./rules.ts";

interface Table {
  /** The first end after a time, or null. */
  readonly firstEnd: (after: number) => number | null;
  /** The leases that end up to a time, the earliest first. */
  readonly endingBy: (time: number, limit: number) => readonly Lease[];
}

export class DueLeases {
  readonly #table: Table;
  /** The result of the last search, without the leases that have changed since. */
  #found = new Map<LeaseId, Lease>();
  /** True if the last search has stopped at its limit. */
  #isPartial = false;
  /** No lease outside `#found` ends before this time. Undefined: the table was not read yet. */
  #othersFrom: number | undefined;

  constructor(table: Table) {
    this.#table = table;
  }

  /** A lower bound of the first end of a lease, or Infinity. */
  get firstEnd(): number {
    const [first] = this.#found.values();
    this.#othersFrom ??= this.#table.firstEnd(-1) ?? Infinity;
    return Math.min(first === undefined ? Infinity : endOf(first), this.#othersFrom);
  }

  /** @param lease its new state, or null if it has ended. */
  changed(id: LeaseId, lease: Lease | null): void {
    this.#found.delete(id);
    if (lease !== null && this.#othersFrom !== undefined) this.#othersFrom = Math.min(this.#othersFrom, endOf(lease));
  }

  /** The first leases that end up to a time, the earliest first. */
  endedBy(time: number, limit: number): readonly Lease[] {
    if (this.firstEnd > time) return [];
    const hasBacklog = this.#isPartial && this.#found.size > 0;
    if ((this.#othersFrom ?? 0) <= time && !hasBacklog) this.#search(time);
    const ended: Lease[] = [];
    for (const lease of this.#found.values()) {
      if (ended.length >= limit || endOf(lease) > time) break;
      ended.push(lease);
    }
    return ended;
  }

  #search(time: number): void {
    const { dueLeasesAheadMs, dueLeasesKept } = limits.store;
    const first = this.#table.firstEnd(-1) ?? Infinity;
    const found = first > time ? [] : this.#table.endingBy(time + dueLeasesAheadMs, dueLeasesKept);
    this.#found = new Map(found.map((lease) => [lease.id, lease]));
    this.#isPartial = found.length === dueLeasesKept;
    const last = found.at(-1);
    if (last === undefined) this.#othersFrom = first;
    else this.#othersFrom = this.#isPartial ? endOf(last) : (this.#table.firstEnd(endOf(last)) ?? Infinity);
  }
}
