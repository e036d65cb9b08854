/**
 * Reads an acceptor's table `decisions`, and detects rows that the disk has damaged (SPEC D4). Called only by
 * `decision-rows.ts`. A row's id is the decision's "subject". A row has its vote either in the columns `ballot` and
 * `value`, or in a row of the table `bundles`, to which the column `place` then points (`vote-bundles.ts`).
 *
 * A checksum exposes a damaged vote. A damaged id is worse: it hides its own row, and can mislead SQLite's binary search
 * for other ids. The acceptor would then deny a vote that it has given. But a misled search ends right beside the damaged
 * id. So ids have checksums too, and a decision counts as absent only if the ids on both sides of it are sound.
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

/** A subquery can return only one column. So a neighbour is the text "CHECKSUM ID", which `idIn` takes apart. */
const neighbour = "SELECT coalesce(id_checksum, '') || ' ' || id FROM decisions";
/** For each id in `values` (SQLite calls it `column1`): the row below it, and its own row or else the one above. */
const selectNeighbours = (values: string): string =>
  `SELECT (${neighbour} WHERE id < column1 ORDER BY id DESC LIMIT 1) AS below,
     (${neighbour} WHERE id >= column1 ORDER BY id LIMIT 1) AS next FROM (VALUES ${values})`;

const ballotColumns = "decisions.id AS id, promised, place, coalesce(decisions.ballot, bundles.ballot) AS ballot";
/** Reads a bundled value, which is small. Of a value in the row itself, reads only the size. */
const selectHeads = (values: string): string =>
  `SELECT ${ballotColumns}, ${bundleSql.entry} AS value, octet_length(value) AS bytes
   FROM (VALUES ${values}) CROSS JOIN decisions ON decisions.id = column1 ${bundleSql.join}`;

const rowsAtOnce = 32;
const selectRows = `SELECT ${ballotColumns}, id_checksum, coalesce(value, ${bundleSql.entry}) AS value
  FROM decisions ${bundleSql.join}`;
const selectFrom = `${selectRows} WHERE decisions.id >= ? ORDER BY decisions.id LIMIT ${rowsAtOnce}`;
/** The plus signs make SQLite read the whole table instead of searching it. */
const selectWithoutSearch = `${selectRows} WHERE +decisions.id >= ? ORDER BY +decisions.id LIMIT ${rowsAtOnce}`;

/** A sound id has one of the two prefixes, and matches its checksum. Rows of 0.15.0 and earlier have no checksum. */
const isSoundId = (id: string, checksum: SqlValue | undefined): boolean =>
  (id.startsWith(BEFORE_DECISIONS) || id.startsWith(SUCCESSOR)) && (!checksum || Number(checksum) === idChecksum(id));

const idIn = (found: string): string => found.slice(found.indexOf(" ") + 1);
/** At either end of the table there is no neighbour, which is sound too. */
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
    // For a decision with a row, the next loop replaces `misled`, unless its search misses that row.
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

    // If the search has not found `at` itself, the row before its start shows whether it was misled.
    const hasSoundStart = rows[0]?.["id"] === at || isSoundNeighbour(neighbourBelow(sql, at));
    if (!hasSoundStart || !rows.every(hasSoundId)) {
      yield misled;
      rows = sql.all(selectWithoutSearch, at);
    }

    isLast = rows.length < rowsAtOnce;
    for (const row of rows) {
      const subject = String(row["id"]) as Subject;
      // Synod's own decisions on the next set of acceptors sort after all decisions of clients.
      if (subject.startsWith(SUCCESSOR) && hasSoundId(row)) return;

      const decision = orDamage(() => decisionIn(subject, row, ballots));
      // `misled` has reported this row. Its damaged id may equal a sound one, whose row would be skipped if `at` moved.
      if (decision instanceof DamagedRow && !hasSoundId(row)) continue;
      // Each page begins at `at`, which the caller has already.
      if (subject !== at) yield decision;
      at = subject;
    }
  }
}

const neighbourBelow = (sql: Sql, subject: Subject): SqlValue | undefined =>
  sql.all(selectNeighbours("(?)"), subject)[0]?.["below"];

const hasSoundId = (row: SqlRow): boolean => isSoundId(String(row["id"]), row["id_checksum"]);

/** Returns a `DamagedRow` instead of throwing it, so that the other rows of the same read stay usable. */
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

/** The row of a bundled vote begins without a promise. The vote's ballot is the promise until a higher one is stored. */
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
