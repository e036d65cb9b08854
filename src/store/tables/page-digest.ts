/**
 * The digest of one page of each table, read from SQLite. Replicas that have applied the same slots get the same digest
 * for the same ranges (SPEC L2, L13). It therefore leaves out what may differ between them: the history of keys, expired
 * rows that are not deleted yet, and outcomes that only a snapshot turns into rows.
 */
import { InvariantError } from "../../support/assert.ts";
import type { ByteString } from "../../support/brand.ts";
import { byteString, bytesOf } from "../../support/bytes.ts";
import { Hash } from "../../support/hash.ts";
import { limits } from "../../support/limits.ts";
import type { SqlRow, SqlValue } from "../../support/storage/sql.ts";
import { decodeOutcome, encodeOutcome } from "../commands/outcome-codec.ts";
import { compareEntries, type ListEntry } from "../jobs/storage/order-table.ts";
import { currentPage } from "../engine/keys/current-page.ts";
import type { KeySpan } from "../engine/keys/key-spans.ts";
import { logSemantics } from "../shared/semantics.ts";
import { withGrouped } from "./outcome-groups.ts";
import type { StoreTables } from "./tables.ts";

/** The primary key of a row. Null is before the first row at the start of a range, and after the last one at its end. */
export type RowCursor = readonly (string | number)[] | null;

/** The rows after `after`, up to and including `upTo`. `upTo` bounds the work even if most rows are skipped. */
export interface RowRange {
  readonly after: RowCursor;
  readonly upTo: RowCursor;
}

export interface PageDigest {
  readonly digest: string;
  /** Where the next page of each table begins. After its last row a table begins again. */
  readonly next: readonly RowCursor[];
}

interface Table {
  readonly name: string;
  readonly primaryKey: readonly string[];
  readonly others: readonly string[];
  /** Selects the rows that count. Its parameter is the log time. */
  readonly valid?: string;
  /** A page has this many times fewer rows, because they may be large. */
  readonly weight?: number;
  /** The semantics that first fill the table. Until then, a comparison has no range for it. */
  readonly since?: number;
}

/** Replicas may group this table's entries into rows differently, so the entries are hashed instead of the rows. */
const orderTable: Table = { name: "job_order", primaryKey: ["queue", "list", "grp", "rank", "name"], others: [] };

/** One replica may have an outcome in this table, and another one in a group. So both are hashed as rows of this table. */
const outcomeTable: Table = {
  name: "stored_outcomes",
  primaryKey: ["id"],
  others: ["deadline", "fingerprint", "outcome"],
  weight: 4,
  valid: "fingerprint IS NOT NULL AND deadline >= ?",
};

/** The tables besides that of the keys. In a list of ranges, the keys come first, and these follow in order. */
const otherTables: readonly Table[] = [
  { name: "leases", primaryKey: ["id"], others: ["ttl_ms", "renewal", "renewed_at", "granted", "herd", "held_until"] },
  { name: "lease_keys", primaryKey: ["lease", "key"], others: [] },
  orderTable,
  { name: "job_rows", primaryKey: ["key"], others: ["mod", "value"], weight: 2 },
  { name: "sessions", primaryKey: ["id"], others: ["next", "expires"], valid: "expires >= ?" },
  outcomeTable,
  {
    name: "rate_limits",
    primaryKey: ["id"],
    others: ["expires", "state"],
    weight: 2,
    valid: "expires >= ?",
    since: logSemantics.jobRulesOf040,
  },
  { name: "key_leases", primaryKey: ["id"], others: ["expires", "ttl_ms", "renewal"], since: logSemantics.rulesOf050 },
];

const cursorLengths = [1, ...otherTables.map(({ primaryKey }) => primaryKey.length)];

const fewestRanges = 1 + otherTables.filter(({ since }) => since === undefined).length;

const comparedTables = ({ semantics }: StoreTables): readonly Table[] =>
  otherTables.filter(({ since = 0 }) => since <= semantics.newest);

/** True if there is one range for each table, with cursors of its primary key. */
export const fitTables = (ranges: readonly RowRange[]): boolean =>
  ranges.length >= fewestRanges &&
  ranges.length <= cursorLengths.length &&
  ranges.every(({ after, upTo }, at) => [after, upTo].every((one) => one === null || one.length === cursorLengths[at]));

/** The ranges with the next `rows` rows of each table. @param cursors `next` of the previous page, or an empty list. */
export function rangesAfter(tables: StoreTables, cursors: readonly RowCursor[], rows: number): readonly RowRange[] {
  const { sql, keys, leases, outcomes } = tables;
  leases.settle();
  const compared = comparedTables(tables);
  // Cursors that do not match the tables are ignored. A version with other tables may have stored them.
  const [afterKey = null, ...others] = cursors.length === compared.length + 1 ? cursors : [];
  const lastKey = keys.nthKey(spanOf({ after: afterKey, upTo: null }), rows);
  const ranges = compared.map((table, at): RowRange => {
    const after = others[at] ?? null;
    if (table === orderTable)
      return { after, upTo: orderEntries(tables, { after, upTo: null }, rows)?.[rows - 1] ?? null };
    const [where, bindings] = conditionOf(table, { after, upTo: null });
    const columns = table.primaryKey.join();
    const statement = `SELECT ${columns} FROM ${table.name} WHERE ${where} ORDER BY ${columns} LIMIT 1 OFFSET ?`;
    const limit = limitOf(table, rows);
    const stored = sql.all(statement, ...bindings, limit - 1);
    const grouped = table === outcomeTable ? outcomes.groups.after(String(after?.[0] ?? ""), limit) : [];
    const [last] = withGrouped(stored, grouped.slice(limit - 1), 1);
    return { after, upTo: last === undefined ? null : cursorOf(table, last) };
  });
  return [{ after: afterKey, upTo: lastKey === null ? null : [lastKey] }, ...ranges];
}

/** Hashes the store's position and the first `rows` rows of each range. The store must have applied a batch. */
export function pageDigest(tables: StoreTables, ranges: readonly RowRange[], rows: number): PageDigest {
  // The comparison checks the tables themselves, and reads them in the order of their primary keys.
  tables.pending.flush();
  const hash = new Hash();
  const { history, compaction, semantics } = tables;
  const { slot = 0, revision = 0, stamp = 0 } = history.newest ?? {};
  hash.add(slot, revision, stamp, compaction.compacted, semantics.newest);
  const next = ranges.map((range, at) => {
    const table = otherTables[at - 1];
    hash.add("table", at);
    if (table === orderTable) return addOrder(hash, tables, range, rows);
    return table === undefined
      ? addKeys(hash, tables, range, rows)
      : addRows(hash, tables, table, range, limitOf(table, rows));
  });
  return { digest: hash.hex(), next };
}

function addKeys(hash: Hash, { keys, history }: StoreTables, range: RowRange, limit: number): RowCursor {
  if (history.newest === null) return range.upTo;
  try {
    const bounds = { limit, maxBytes: limits.digests.digestPageBytes };
    const { rows, more } = currentPage(keys, spanOf(range), history.newest.revision, bounds);
    for (const { key, modRevision, createRevision, version, lease, value } of rows)
      hash.add(key, modRevision, createRevision, version, lease ?? 0, byteString(value));
    hash.add(Number(more));
    const last = rows.at(-1);
    return more && last !== undefined ? [last.key] : range.upTo;
  } catch (error) {
    // Damage is hashed, not thrown: a column has the wrong type or range, or a large value is missing.
    if (!(error instanceof TypeError || error instanceof RangeError || error instanceof InvariantError)) throw error;
    hash.add("unreadable");
    return range.upTo;
  }
}

function addOrder(hash: Hash, tables: StoreTables, range: RowRange, limit: number): RowCursor {
  const entries = orderEntries(tables, range, limit);
  hash.add(JSON.stringify(entries));
  return entries?.[limit - 1] ?? range.upTo;
}

/** @returns null if a row is unreadable. */
function orderEntries({ jobOrder }: StoreTables, range: RowRange, limit: number): readonly ListEntry[] | null {
  const [after, upTo] = [range.after, range.upTo].map((cursor): ListEntry | undefined => {
    const [queue, list, group, rank, name] = cursor ?? [];
    return cursor === null
      ? undefined
      : [String(queue), Number(list) || 0, String(group), Number(rank) || 0, String(name)];
  });
  const entries: ListEntry[] = [];
  try {
    for (const entry of jobOrder.scan(after)) {
      if (entries.length === limit || (upTo !== undefined && compareEntries(entry, upTo) > 0)) break;
      entries.push(entry);
    }
    return entries;
  } catch (error) {
    if (error instanceof TypeError || error instanceof SyntaxError) return null;
    throw error;
  }
}

function addRows(
  hash: Hash,
  { sql, history, leases, outcomes }: StoreTables,
  table: Table,
  range: RowRange,
  limit: number,
): RowCursor {
  const { name, primaryKey, others, valid } = table;
  const [source, first] = name === "leases" ? leases.table : [name, []];
  const [where, bindings] = conditionOf(table, range);
  const now = history.newest?.stamp ?? 0;
  const stored = sql.all(
    `SELECT ${[...primaryKey, ...others].join()} FROM ${source} WHERE ${where} AND ${valid ?? "1"}
     ORDER BY ${primaryKey.join()} LIMIT ? + 0`,
    ...first,
    ...bindings,
    ...(valid === undefined ? [] : [now]),
    limit,
  );
  const grouped = table === outcomeTable ? outcomes.groups.after(String(range.after?.[0] ?? ""), limit, now) : [];
  const isInRange = ({ id }: SqlRow): boolean => range.upTo === null || String(id) <= String(range.upTo[0]);
  const rows = withGrouped(stored, grouped.filter(isInRange), limit);
  for (const row of rows) hash.add(...Object.values(withCurrentEncoding(row)).map(plain));
  const last = rows[limit - 1];
  return last === undefined ? range.upTo : cursorOf(table, last);
}

const limitOf = ({ weight = 1 }: Table, rows: number): number => Math.ceil(rows / weight);

/** Re-encodes a row's outcome, because replicas of different versions may have encoded the same outcome differently. */
function withCurrentEncoding(row: SqlRow): SqlRow {
  const outcome = typeof row["outcome"] === "string" ? decodeOutcome(row["outcome"]) : null;
  return outcome === null ? row : { ...row, outcome: encodeOutcome(outcome) };
}

function spanOf({ after, upTo }: RowRange): KeySpan {
  const from = String(after?.[0] ?? "\0") as ByteString;
  return { from, exclusive: after !== null, until: upTo === null ? null : (`${upTo[0]}\0` as ByteString) };
}

function conditionOf({ primaryKey }: Table, { after, upTo }: RowRange): readonly [string, readonly SqlValue[]] {
  const compare = (order: string, cursor: RowCursor): string =>
    cursor === null ? "1" : `(${primaryKey.join()}) ${order} (${cursor.map(() => "?").join()})`;
  const bound = (cursor: RowCursor): readonly SqlValue[] =>
    cursor?.map((value, at) => (primaryKey[at] === "key" ? bytesOf(String(value)) : value)) ?? [];
  return [`${compare(">", after)} AND ${compare("<=", upTo)}`, [...bound(after), ...bound(upTo)]];
}

const cursorOf = ({ primaryKey }: Table, row: SqlRow): RowCursor => primaryKey.map((name) => plain(row[name] ?? null));

/** A column's value for the hash. NULL becomes 0.5, which no stored number equals, as all are integers. */
const plain = (value: SqlValue): string | number => (value instanceof Uint8Array ? byteString(value) : (value ?? 0.5));
