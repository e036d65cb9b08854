/**
 * A hash of a store's logical rows. It is equal on all replicas that have applied the same slots, whatever expired rows
 * they have deleted (SPEC L2). Rows are hashed in the order of their keys. History is not included, because a replica
 * that loaded a snapshot may have less of it.
 */
import { byteString } from "../support/bytes.ts";
import type { ByteString } from "../support/brand.ts";
import { Hash } from "../support/hash.ts";
import { oldestSemantics } from "./command.ts";
import type { Span } from "./keys.ts";
import type { Tie } from "./leases.ts";
import { encodeOutcome } from "./outcome-codec.ts";
import type { StoreTables } from "./tables.ts";

const pageBounds = { limit: 1000, maxBytes: 1024 * 1024 };

/** @returns 64 bits as 16 hexadecimal digits. */
export function digestOf(tables: StoreTables): string {
  const { history, sessions, outcomes, compaction, semantics } = tables;
  const hash = new Hash();
  const newest = history.newest;
  if (newest === null) return hash.hex();
  hash.add("store", newest.slot, newest.revision, newest.stamp);
  if (compaction.compacted > 0) hash.add("compacted", compaction.compacted);
  if (semantics.newest > oldestSemantics) hash.add("semantics", semantics.newest);
  addKeys(hash, tables);
  addLeases(hash, tables);
  for (const row of tables.jobOrder.all()) hash.add("job order", row);
  for (const { id, next, expires } of sessions.all(newest.stamp)) hash.add("session", id, next, expires);
  for (const { id, deadline, fingerprint, outcome } of outcomes.all(newest.stamp)) {
    hash.add("outcome", id, deadline, fingerprint ?? 0, encodeOutcome(outcome));
  }
  return hash.hex();
}

function addKeys(hash: Hash, { keys, history }: StoreTables): void {
  const at = history.newest?.revision;
  if (at === undefined) return;
  let span: Span | null = { from: "\0" as ByteString, exclusive: false, until: null };
  while (span !== null) {
    const { rows, more } = keys.page(span, at, pageBounds);
    for (const row of rows) {
      hash.add("key", row.key, row.modRevision, row.createRevision, row.version, row.lease ?? 0, byteString(row.value));
    }
    const last = rows.at(-1);
    span = more && last !== undefined ? { from: last.key, exclusive: true, until: null } : null;
  }
}

function addLeases(hash: Hash, { leases }: StoreTables): void {
  for (let rows = leases.after("", pageBounds.limit); rows.length > 0;) {
    for (const { id, ttlMs, renewal, renewedAt, granted, group, heldUntil } of rows) {
      hash.add("lease", id, ttlMs, renewal, renewedAt, granted ? 1 : 0, group ?? 0, heldUntil ?? 0);
    }
    rows = leases.after(rows.at(-1)?.id ?? "", pageBounds.limit);
  }
  let at: Tie | undefined = { lease: "", key: "\0" as ByteString };
  while (at !== undefined) {
    const ties = leases.tiesAfter(at, pageBounds.limit);
    for (const { lease, key } of ties) hash.add("lease key", lease, key);
    at = ties.at(-1);
  }
}
