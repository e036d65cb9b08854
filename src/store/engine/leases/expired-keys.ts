/**
 * Finds the expired key leases (`key-leases.ts`) that a command or a read would meet. They must end first (SPEC E16,
 * E17). Changes nothing. Outcomes depend on the numbers in this file, so they never change (L3).
 */
import type { LeaseId, Revision } from "../../../support/brand.ts";
import type { Operation } from "../../shared/command.ts";
import { userRange } from "../../shared/key-space.ts";
import { covers, type KeyRange, type Transaction } from "../../shared/transaction.ts";
import type { Keys } from "../keys/keys.ts";
import type { Ranges } from "../keys/ranges.ts";
import type { Lease } from "./lease.ts";
import type { Leases } from "./leases.ts";
import { endOf } from "./rules.ts";

/** What a command or a read names: keys, or a lease. */
export type Named = KeyRange | LeaseId;

interface Tables {
  readonly keys: Keys;
  readonly ranges: Ranges;
  readonly leases: Leases;
}

/** Up to this many expired keys are compared with the ranges. If there are more, the ranges are searched instead. */
export const fewExpiredKeys = 1_000;
/** The most keys of the ranges that are searched. */
const searchedKeys = 10_000;
/** If the ranges of a read have more keys, up to this many expired keys are compared with them. No outcome depends on it. */
const comparedForRead = 200_000;
/** A read whose ranges have this share of the oldest expired keys does not search them. No outcome depends on it. */
const largeShare = 1 / 4;

/** @returns some leases that must end first, or none if nothing that is named has expired. Call it again after they end. */
export function expiredAmong(
  tables: Tables,
  named: readonly Named[],
  at: Revision,
  now: number,
  by: "command" | "read" = "command",
): readonly Lease[] {
  const { ofKeys } = tables.leases;
  const found = new Map<LeaseId, Lease>();
  const check = (id: LeaseId | null): void => {
    const lease = id === null ? null : ofKeys.get(id);
    if (lease !== null && endOf(lease) <= now) found.set(lease.id, lease);
  };
  const ranges: KeyRange[] = [];
  for (const one of named) {
    if (typeof one === "string") check(one);
    else if (one.end === null) check(tables.keys.newest(one.key)?.lease ?? null);
    else if (one.key < userRange.end && one.end > userRange.key) ranges.push(one);
  }
  const oldest = ranges.length === 0 ? [] : ofKeys.expiredKeys(now, fewExpiredKeys + 1);
  if (oldest.length <= fewExpiredKeys) {
    for (const { key, lease } of oldest) if (ranges.some((range) => covers(range, key))) found.set(lease.id, lease);
    return [...found.values()];
  }
  if (by === "read") {
    if (found.size > 0) return [...found.values()];
    // Such a read waits for all expired keys anyway. A search would write their delayed rows, and pass the deleted ones.
    const covered = oldest.filter(({ key }) => ranges.some((range) => covers(range, key)));
    if (covered.length >= largeShare * oldest.length) return oldest.map(({ lease }) => lease);
  }
  let searched = 0;
  for (const range of ranges) {
    for (const { lease } of tables.ranges.each(range, at, true)) {
      searched += 1;
      // Unless a read has compared them, any expired key may be in the rest of the ranges.
      if (searched > searchedKeys)
        return (by === "read" ? comparedWith(tables, ranges, now) : null) ?? ofKeys.expired(now, fewExpiredKeys);
      check(lease);
      if (found.size >= fewExpiredKeys) return [...found.values()];
    }
  }
  return [...found.values()];
}

/** The expired leases in the span from the first range to the last. Null if too many leases have expired. */
function comparedWith({ leases }: Tables, ranges: readonly KeyRange[], now: number): readonly Lease[] | null {
  const bounds = ranges.flatMap(({ key, end }) => [key, end ?? key]).toSorted();
  const [from = userRange.key, end = userRange.end] = [bounds[0], bounds.at(-1)];
  return leases.ofKeys.expiredWithin(from, end, now, fewExpiredKeys, comparedForRead);
}

/** Covers both branches. */
export const namedByTransaction = ({ compares, success, failure }: Transaction): readonly Named[] => [
  ...compares.map(({ range }) => range),
  ...[...success, ...failure].flatMap((step): readonly Named[] => {
    if (step.type === "txn") return namedByTransaction(step.transaction);
    if (step.type === "range") return step.query.revision === null ? [step.query.range] : [];
    if (step.type === "delete") return [step.range];
    return [{ key: step.key, end: null }, ...(step.lease === null || step.lease === "keep" ? [] : [step.lease])];
  }),
];

export function namedByOperation(operation: Operation): readonly Named[] {
  const { type } = operation;
  if (type === "put")
    return [{ key: operation.key, end: null }, ...(operation.tie === undefined ? [] : [operation.tie])];
  if (type === "delete") return [{ key: operation.key, end: null }];
  if (type === "txn") return namedByTransaction(operation.transaction);
  if (type === "atomic") return [...operation.required, ...operation.optional].flatMap(namedByOperation);
  if (type === "grant" || type === "renew" || type === "revoke") return [operation.lease];
  if (type !== "jobs") return [];
  const report = operation.command.type === "exchange" ? operation.command.report : operation.command;
  return report?.type === "report" && report.writes !== undefined ? namedByTransaction(report.writes) : [];
}
