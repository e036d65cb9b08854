/** Rows change in one replica's SQLite, as by a fault of the disk, an operator or an older version (L13). */
import { hasTable } from "../../../src/support/storage/sql.ts";
import type { ReplicaNode } from "../nodes/replica-node.ts";

/** Each statement damages rows that the clients of `damaged-rows.test.ts` write at the start and never again. */
export const damages = {
  value: "UPDATE entries SET value = x'00' WHERE CAST(key AS TEXT) LIKE '%cold-17'",
  "lost key": "DELETE FROM entries WHERE CAST(key AS TEXT) LIKE '%cold-29'",
  lease: "UPDATE leases SET ttl_ms = ttl_ms + 1 WHERE id = 'cold-23'",
  "keys of a lease": "DELETE FROM lease_keys WHERE lease = 'cold-11'",
} as const;

/** The replica is not told and keeps running. @returns false if it has no such row at the moment. */
export function damage({ sql, store }: ReplicaNode, statement: string): boolean {
  if (store.loading || !hasTable(sql, "entries")) return false;
  const before = sql.changes;
  sql.all(statement);
  return sql.changes > before;
}
