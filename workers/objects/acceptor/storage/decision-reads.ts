/**
 * Reads and checks the rows of an acceptor's table `decisions`. Called only by `decision-rows.ts`. Upholds D4.
 *
 * A damaged id is worse than a damaged vote. It hides its own row, and misleads SQLite's binary search for other ids.
 * But a search that it has misled ends right beside it. So a decision counts as absent only if both of its neighbours
 * have sound ids.
 */
import type { Ballot } from "../../../../src/paxos/ballot.ts";
import { DamagedRow } from "../../../../src/paxos/acceptor.ts";
import type { DecisionRow } from "../../../../src/paxos/change/messages.ts";
import { BEFORE_DECISIONS } from "../../../../src/paxos/change/pages.ts";
import { SUCCESSOR, type Subject, type Vote } from "../../../../src/paxos/messages.ts";
import { slot } from "../../../../src/support/brand.ts";
import { utf8Length } from "../../../../src/support/bytes.ts";
import {
  forRows,
  numberIn,
  textIn,
  type Sql,
  type SqlRow,
  type SqlValue,
} from "../../../../src/support/storage/sql.ts";
import { checkedVote, decodeRow, idChecksum, unpackBallot, unpackPromise, type Unpacked } from "./stored-votes.ts";
import { bundledVote, bundleSql } from "./vote-bundles.ts";

/** What is known of a decision without reading a large value. */
export interface DecisionHead {
  readonly promised: Ballot | null;
  /** The size of the vote's value. Null without a vote. */
  readonly valueBytes: number | null;
  readonly hasRow: boolean;
  /** The vote, if it was read with the head. */
  readonly vote?: Vote;
}

const noRow: DecisionHead = { promised: null, valueBytes: null, hasRow: false };
const misled = new DamagedRow("a damaged id may have misled the search");

/** A row's checksum and id, in one column. */
const neighbour = "SELECT coalesce(id_checksum, '') || ' ' || id FROM decisions";
const selectNeighbours = (values: string): string =>
  `SELECT (${neighbour} WHERE id < column1 ORDER BY id DESC LIMIT 1) AS below,
     (${neighbour} WHERE id >= column1 ORDER BY id LIMIT 1) AS next FROM (VALUES ${values})`;

const ballotColumns = "decisions.id AS id, promised, place, coalesce(decisions.ballot, bundles.ballot) AS ballot";
const selectHeads = (values: string): string =>
  `SELECT ${ballotColumns}, ${bundleSql.entry} AS value, octet_length(value) AS bytes
   FROM (VALUES ${values}) CROSS JOIN decisions ON decisions.id = column1 ${bundleSql.join}`;

const rowsAtOnce = 32;
const selectRows = `SELECT ${ballotColumns}, id_checksum, coalesce(value, ${bundleSql.entry}) AS value
  FROM decisions ${bundleSql.join}`;
const selectFrom = `${selectRows} WHERE decisions.id >= ? ORDER BY decisions.id LIMIT ${rowsAtOnce}`;
/** The plus signs make SQLite read the whole table instead of searching it. */
const selectWithoutSearch = `${selectRows} WHERE +decisions.id >= ? ORDER BY +decisions.id LIMIT ${rowsAtOnce}`;

/** Rows of 0.15.0 and earlier have no checksum. */
const isSoundId = (id: string, checksum: SqlValue | undefined): boolean =>
  (id.startsWith(BEFORE_DECISIONS) || id.startsWith(SUCCESSOR)) && (!checksum || Number(checksum) === idChecksum(id));

const idIn = (found: string): string => found.slice(found.indexOf(" ") + 1);
const isSoundNeighbour = (found: SqlValue | undefined): boolean =>
  typeof found !== "string" || isSoundId(idIn(found), found.slice(0, found.indexOf(" ")));

/** @returns for each subject its head, or why it has none. */
export function readHeads(sql: Sql, subjects: readonly Subject[]): ReadonlyMap<Subject, DecisionHead | DamagedRow> {
  const heads = new Map<Subject, DecisionHead | DamagedRow>();
  const stored: (readonly [Subject])[] = [];
  const asked = subjects.map((subject) => [subject]);
  const neighbours = forRows(sql, asked, selectNeighbours);
  for (const [at, subject] of subjects.entries()) {
    const { below, next } = neighbours[at] ?? {};
    const hasRow = typeof next === "string" && idIn(next) === subject;
    if (hasRow) stored.push([subject]);
    const isAbsent = !hasRow && isSoundNeighbour(below) && isSoundNeighbour(next);
    heads.set(subject, isAbsent ? noRow : misled);
  }

  for (const row of forRows(sql, stored, selectHeads)) {
    const subject = textIn(row, "id") as Subject;
    const head = orDamage(() => headIn(subject, row));
    heads.set(subject, head);
  }
  return heads;
}

/** The vote of a decision whose head has one. @throws {DamagedRow} */
export function readVote(sql: Sql, subject: Subject): Vote {
  const [row = {}] = sql.all(`${selectRows} WHERE decisions.id = ?`, subject);
  return decodeRow(() => voteIn(subject, row));
}

/** The clients' decisions after this subject, sorted. A caller that goes on after a damaged row gets all sound ones. */
export function* rowsAfter(sql: Sql, after: Subject): Generator<DecisionRow | DamagedRow> {
  const ballots: BundleBallots = new Map();
  for (let at = after, isLast = false; !isLast;) {
    let rows = sql.all(selectFrom, at);
    const isInPlace = rows[0]?.["id"] === at || isSoundNeighbour(sql.all(selectNeighbours("(?)"), at)[0]?.["below"]);
    if (!isInPlace || !rows.every(hasSoundId)) {
      yield misled;
      rows = sql.all(selectWithoutSearch, at);
    }

    isLast = rows.length < rowsAtOnce;
    for (const row of rows) {
      const subject = String(row["id"]) as Subject;
      if (subject.startsWith(SUCCESSOR) && hasSoundId(row)) return;
      const decision = orDamage(() => decisionIn(subject, row, ballots));
      // A damaged id may equal a sound one, and must not take its place.
      if (decision instanceof DamagedRow && !hasSoundId(row)) continue;
      if (subject !== at) yield decision;
      at = subject;
    }
  }
}

const hasSoundId = (row: SqlRow): boolean => isSoundId(String(row["id"]), row["id_checksum"]);

function orDamage<Result>(decode: () => Result): Result | DamagedRow {
  try {
    return decodeRow(decode);
  } catch (error) {
    if (error instanceof DamagedRow) return error;
    throw error;
  }
}

/** The ballots of the bundles that one page has met, by their stored text. Many votes share each. */
type BundleBallots = Map<string, Unpacked>;

function voteIn(subject: Subject, row: SqlRow, ballots?: BundleBallots): Vote {
  const text = textIn(row, "ballot");
  const value = textIn(row, "value");
  if (row["place"] === null) return checkedVote(subject, slot(1), unpackBallot(text), value);
  const known = ballots?.get(text);
  const ballot = known ?? unpackBallot(text);
  if (known === undefined) ballots?.set(text, ballot);
  return bundledVote(subject, ballot, value);
}

/** A bundled vote is also the promise, until a higher one is stored in the row. */
const promiseIn = (subject: Subject, row: SqlRow, vote: Vote | null): Ballot =>
  row["promised"] === null && vote !== null ? vote.ballot : unpackPromise(subject, textIn(row, "promised"));

function headIn(subject: Subject, row: SqlRow): DecisionHead {
  if (row["place"] === null) {
    const valueBytes = row["ballot"] === null && row["bytes"] === null ? null : numberIn(row, "bytes");
    return { promised: promiseIn(subject, row, null), valueBytes, hasRow: true };
  }
  const vote = voteIn(subject, row);
  return { promised: promiseIn(subject, row, vote), valueBytes: utf8Length(vote.value), hasRow: true, vote };
}

function decisionIn(subject: Subject, row: SqlRow, ballots: BundleBallots): DecisionRow {
  if (!subject.startsWith(BEFORE_DECISIONS)) throw misled;
  const hasVote = row["ballot"] !== null || row["value"] !== null || row["place"] !== null;
  const vote = hasVote ? voteIn(subject, row, ballots) : null;
  return { subject, promised: promiseIn(subject, row, vote), vote };
}
