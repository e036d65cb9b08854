/**
 * Finds the existing keys of a span that has very many deleted ones, as after a mass expiry. A search by name costs several
 * index lookups for each key. Reading all rows in order is ten times as fast, unless keys have long histories. So both
 * take turns. No outcome depends on this file.
 */
import type { ByteString, Revision } from "../../../support/brand.ts";
import { byteString, bytesOf } from "../../../support/bytes.ts";
import { bytesIn, numberIn, type Sql, type SqlRow } from "../../../support/storage/sql.ts";
import { namesIn, sizesAtRevision, spanBindings, type KeySpan } from "./key-spans.ts";

export interface SparseBounds {
  /** The existing keys that are wanted. */
  readonly wanted: number;
  /** The search gives up after this many keys, deleted ones included. */
  readonly atMost: number;
  readonly rowsPerTurn: number;
}

export interface SparseKeys {
  /** Null if the search has given up. */
  readonly found: readonly ByteString[] | null;
  readonly examined: number;
}

interface Turn {
  readonly existing: readonly SqlRow[];
  readonly keys: number;
  /** Null at the end of the span. */
  readonly rest: KeySpan | null;
}

/** With more rows for each key, a search by name is faster. */
const longHistory = 16;

/** The delayed rows of the span must have been written. */
export function findSparseKeys(sql: Sql, span: KeySpan, at: Revision, bounds: SparseBounds): SparseKeys {
  const { wanted, atMost, rowsPerTurn } = bounds;
  const found: ByteString[] = [];
  let examined = 0;
  const take = ({ existing, keys, rest }: Turn): KeySpan | null => {
    for (const row of existing) found.push(byteString(bytesIn(row, "name")));
    examined += keys;
    return found.length < wanted && examined <= atMost ? rest : null;
  };

  for (let rest: KeySpan | null = span; rest !== null;) {
    const inOrder = readInOrder(sql, rest, at, rowsPerTurn, wanted - found.length);
    rest = take(inOrder);
    // This begins with the key whose rows were cut off, so each turn advances.
    const count = inOrder.keys * longHistory < rowsPerTurn ? Math.ceil(rowsPerTurn / longHistory) : 1;
    if (rest !== null) rest = take(readByName(sql, rest, at, count));
  }
  return { found: found.length >= wanted || examined <= atMost ? found.slice(0, wanted) : null, examined };
}

/** Examines the keys whose rows are all among the first `rows` of a span. @param most the existing keys to return. */
function readInOrder(sql: Sql, span: KeySpan, at: Revision, rows: number, most: number): Turn {
  const { from, exclusive, until } = span;
  const below = (end: ByteString | null) =>
    [
      `FROM entries WHERE key ${exclusive ? ">" : ">="} ?${end === null ? "" : " AND key < ?"}`,
      ...(end === null ? [from] : [from, end]).map((key) => bytesOf(key)),
    ] as const;
  const [whole, ...ofWhole] = below(until);
  const [cut] = sql.all(`SELECT key ${whole} ORDER BY key LIMIT 1 OFFSET ?`, ...ofWhole, rows);
  const next = cut === undefined ? null : byteString(bytesIn(cut, "key"));

  // Beside `max`, SQLite takes the other columns from the row that has the maximum.
  const [part, ...ofPart] = below(next ?? until);
  const newest = `SELECT key AS name, max(mod), version ${part} AND mod <= ? GROUP BY key`;
  const [counts = {}] = sql.all(`SELECT count(*) AS n, total(version > 0) AS living FROM (${newest})`, ...ofPart, at);
  const existing =
    counts["living"] === 0 ? [] : sql.all(`${newest} HAVING version > 0 ORDER BY key LIMIT ? + 0`, ...ofPart, at, most);
  return {
    existing,
    keys: numberIn(counts, "n"),
    rest: next === null ? null : { from: next, exclusive: false, until },
  };
}

function readByName(sql: Sql, span: KeySpan, at: Revision, count: number): Turn {
  const rows = sql.all(`${namesIn(span)} ${sizesAtRevision}`, ...spanBindings(span), count, at);
  const last = rows.at(count - 1);
  return {
    existing: rows.filter((row) => numberIn(row, "version") > 0),
    keys: rows.length,
    rest: last === undefined ? null : { ...span, from: byteString(bytesIn(last, "name")), exclusive: true },
  };
}
