/**
 * A hash of a store's logical rows. It is equal on all replicas that have applied the same slots, whatever expired rows
 * they have deleted (SPEC L2). Rows are hashed in the order of their keys. History is not included, because a replica
 * that loaded a snapshot may have less of it.
 */
import { byteString } from "../../support/bytes.ts";
import type { ByteString, LogTime, Revision } from "../../support/brand.ts";
import { Hash } from "../../support/hash.ts";
import { limits } from "../../support/limits.ts";
import { numberIn } from "../../support/storage/sql.ts";
import type { KeySpan } from "../engine/keys/key-spans.ts";
import { storedHold, type LeaseTie } from "../engine/leases/leases.ts";
import { encodeOutcome } from "../commands/outcome-codec.ts";
import type { DurableOutcome, Outcomes } from "./outcomes.ts";
import type { StoreTables } from "./tables.ts";
import { idleAt, packRateLimit } from "../rate-limits/permits.ts";
import { oldestSemantics } from "../shared/semantics.ts";

const pageBounds = { limit: 1000, maxBytes: 1024 * 1024 };
const allKeys: KeySpan = { from: "\0" as ByteString, exclusive: false, until: null };

const rowSizes = {
  leases: "0",
  lease_keys: "0",
  key_leases: "0",
  job_rows: "length(value)",
  job_order: "length(entries)",
  sessions: "0",
  stored_outcomes: "length(outcome)",
  rate_limits: "length(state)",
};

/** True if the store is small enough to be hashed at once, without blocking the replica for too long. */
export function isDigestible({ sql, keys, outcomes }: StoreTables, at: Revision): boolean {
  const most = limits.store.digestRows;
  if (keys.scan(allKeys, at, most, most).deleted > most) return false;
  let { keys: rows, bytes } = keys.measure(allKeys, at, most + 1);
  rows += outcomes.groups.count(most);
  for (const [table, size] of Object.entries(rowSizes)) {
    const sizes = `SELECT ${size} AS size FROM ${table} LIMIT ? + 0`;
    for (const row of sql.all(`SELECT count(*) AS n, total(size) AS bytes FROM (${sizes})`, most + 1)) {
      rows += numberIn(row, "n");
      bytes += numberIn(row, "bytes");
    }
  }
  return rows <= most && bytes <= limits.store.digestBytes;
}

export function digestOf(tables: StoreTables): string {
  const { history, sessions, outcomes, compaction, semantics } = tables;
  const hash = new Hash();
  const newest = history.newest;
  if (newest === null) return hash.hex();
  hash.add("store", newest.slot, newest.revision, newest.stamp);
  if (compaction.compacted > 0) hash.add("compacted", compaction.compacted);
  if (includesSemantics(tables)) hash.add("semantics", semantics.newest);
  addKeys(hash, tables);
  addLeases(hash, tables);
  addJobRows(hash, tables);
  for (const entry of tables.jobOrder.scan()) hash.add("job order", JSON.stringify(entry));
  for (const { id, next, expires } of rowsOf(sessions))
    if (expires >= newest.stamp) hash.add("session", id, next, expires);
  for (const { id, deadline, fingerprint, outcome } of validOutcomes(outcomes, newest.stamp)) {
    hash.add("outcome", id, deadline, fingerprint ?? 0, encodeOutcome(outcome));
  }
  for (const row of rowsOf(tables.rateLimits))
    if (idleAt(row) > newest.stamp) hash.add("rate limit", JSON.stringify(packRateLimit(row)));
  return hash.hex();
}

function* rowsOf<Row extends { readonly id: string }>(table: {
  after(id: string, limit: number): readonly Row[];
}): Generator<Row, void> {
  // Pages are small, because an outcome may have 16 KiB.
  const limit = 128;
  for (let rows = table.after("", limit); rows.length > 0; rows = table.after(rows.at(-1)?.id ?? "", limit))
    yield* rows;
}

/** The unexpired outcomes by id, from memory and from rows alike. */
function* validOutcomes(outcomes: Outcomes, now: LogTime): Generator<DurableOutcome, void> {
  const brief = outcomes.brief(now).toSorted((a, b) => (a.id < b.id ? -1 : 1));
  let next = 0;
  for (const row of rowsOf(outcomes)) {
    let latest = row;
    for (let one = brief[next]; one !== undefined && one.id <= row.id; one = brief[next]) {
      next += 1;
      if (one.id < row.id) yield one;
      else if (one.deadline >= row.deadline) latest = one;
    }
    if (latest.deadline >= now) yield latest;
  }
  yield* brief.slice(next);
}

function addKeys(hash: Hash, { keys, history }: StoreTables): void {
  const at = history.newest?.revision;
  if (at === undefined) return;
  let span: KeySpan | null = allKeys;
  while (span !== null) {
    const { rows, more } = keys.page(span, at, pageBounds);
    for (const row of rows) {
      hash.add("key", row.key, row.modRevision, row.createRevision, row.version, row.lease ?? 0, byteString(row.value));
    }
    const last = rows.at(-1);
    span = more && last !== undefined ? { from: last.key, exclusive: true, until: null } : null;
  }
}

function addJobRows(hash: Hash, { jobRows }: StoreTables): void {
  for (let span = allKeys; ;) {
    const rows = jobRows.rowsIn(span, pageBounds.limit);
    for (const { key, mod, value } of rows) hash.add("job row", key, mod, value);
    const last = rows.at(-1);
    if (last === undefined) return;
    span = { from: last.key, exclusive: true, until: null };
  }
}

function addLeases(hash: Hash, { leases }: StoreTables): void {
  for (const lease of rowsOf(leases)) {
    const { id, ttlMs, renewal, renewedAt, granted, group } = lease;
    hash.add("lease", id, ttlMs, renewal, renewedAt, granted ? 1 : 0, group ?? 0, storedHold(lease) ?? 0);
  }
  let at: LeaseTie | undefined = { lease: "", key: "\0" as ByteString };
  while (at !== undefined) {
    const ties = leases.tiesAfter(at, pageBounds.limit);
    for (const { lease, key } of ties) hash.add("lease key", lease, key);
    at = ties.at(-1);
  }
}

// --- logs from before 0.2.0, which must replay as they did then ---

/** In 0.1.0, the digest did not include the semantics. */
const includesSemantics = ({ semantics }: StoreTables): boolean => semantics.newest > oldestSemantics;
