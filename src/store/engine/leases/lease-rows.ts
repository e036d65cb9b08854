/** Reads the table `leases` together with its pending rows (SPEC L29). */
import type { SqlRow, SqlValue } from "../../../support/storage/sql.ts";
import type { PendingRows } from "../pending/pending-rows.ts";

/** What follows `FROM` in a statement, with the values of its parameters. */
export type LeaseSource = readonly [from: string, bindings: readonly SqlValue[]];

const names = ["id", "ttl_ms", "renewal", "renewed_at", "granted", "herd", "held_until"];
export const leaseColumns: string = names.join(", ");

const withPending = `(SELECT ${leaseColumns} FROM leases WHERE id NOT IN (SELECT value FROM json_each(?))
  UNION ALL SELECT ${names.map((_, at) => `value ->> ${at}`).join()} FROM json_each(?))`;

/** @returns null if the lease has ended, and undefined if the table is up to date for it. */
export function pendingLease(pending: PendingRows, id: string): SqlRow | null | undefined {
  const cells = pending.leases.find([id]);
  return cells && Object.fromEntries(names.map((name, at) => [name, cells[at] ?? null]));
}

/** The SQL source of the rows of all leases, for `unmerged`. It has no order. */
export function leaseRows(pending: PendingRows): LeaseSource {
  const { changes } = pending.leases;
  const ids = JSON.stringify(changes.map(({ key: [id] }) => id));
  const rows = JSON.stringify(changes.map(({ row }) => row).filter((row) => row !== null));
  // SQLite may read a control character in JSON differently from a bound value.
  if (ids.includes("\\u") || rows.includes("\\u")) pending.flush();
  return pending.leases.size === 0 ? ["leases", []] : [withPending, [ids, rows]];
}
