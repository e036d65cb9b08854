/**
 * When the acceptor set changes, merges pages of votes from several old acceptors into the page that a new acceptor
 * inherits (copies). The votes are for the log or for decisions (single values outside of it). Upholds M5, M6, M17, Y8.
 */
import { assert } from "../../support/assert.ts";
import { slot } from "../../support/brand.ts";
import { limits } from "../../support/limits.ts";
import { compareText } from "../../support/storage/sql.ts";
import { higherBallot, lowestBallot, outranks, sameBallot, survivorBallot } from "../ballot.ts";
import type { AcceptorSet } from "../membership.ts";
import { decisionSubject, type Subject, type Vote } from "../messages.ts";
import type { DecisionRow, DecisionsPage, LogPage, Missing, Page, PageBounds } from "./messages.ts";

/** Sorts before every decision, because no id is empty. */
export const BEFORE_DECISIONS: Subject = decisionSubject("");

/** An ordinary page of all decisions, without the damaged ones. */
export const salvageBounds = (): PageBounds => ({
  prefix: BEFORE_DECISIONS,
  rows: limits.log.messagePageRows,
  salvage: true,
});

export const nothingMissing: Missing = Object.freeze({ log: null, decisions: null });
export const isComplete = ({ log, decisions }: Missing): boolean => log === null && decisions === null;

/** Compares as SQLite does, by UTF-8 bytes. The operator `<` compares UTF-16, which orders emoji differently. */
export const compareSubjects: (a: string, b: string) => number = compareText;

/** How many of these values fit into one page. At least one does. */
export function fitting(
  values: readonly (string | undefined)[],
  mostRows: number = limits.log.messagePageRows,
): number {
  let bytes = 0;
  const over = values.findIndex((value, at) => {
    bytes += value?.length ?? 0;
    return at >= mostRows || (at > 0 && bytes > limits.log.messagePageBytes);
  });
  return over < 0 ? values.length : over;
}

/** M5: the vote under the highest ballot counts, however few acceptors hold it. */
const higherVote = (a: Vote | null, b: Vote | null): Vote | null =>
  a === null || (b !== null && outranks(b.ballot, a.ballot)) ? b : a;

/** The row at which a page ends that had no room for all rows. The next page begins after it. */
function lastOfCutPage<Row>(rows: readonly Row[]): Row {
  const last = rows.at(-1);
  assert(last !== undefined, "M4 a page has room for at least one row");
  return last;
}

function mergeLog(first: LogPage, pages: readonly LogPage[]): LogPage {
  const floor = slot(Math.max(...pages.map((page) => page.floor)));
  // Beyond the end of the shortest page, the votes of one acceptor are unknown.
  const end = Math.min(...pages.map((page) => page.upTo ?? Infinity));
  const bySlot = new Map<number, Vote>();
  for (const vote of pages.flatMap((page) => page.votes)) {
    if (vote.slot <= floor || vote.slot > end) continue;
    const highest = higherVote(bySlot.get(vote.slot) ?? null, vote);
    assert(highest !== null, "M5 a slot with a vote inherits a vote");
    bySlot.set(vote.slot, highest);
  }
  const all = [...bySlot.values()].toSorted((a, b) => a.slot - b.slot);
  const votes = all.slice(0, fitting(all.map((vote) => vote.value)));
  const known = end === Infinity ? null : slot(Math.max(end, floor));
  const upTo = votes.length < all.length ? lastOfCutPage(votes).slot : known;
  const promised = pages.map((page) => page.promised).reduce(higherBallot);
  return { kind: "log", after: first.after, upTo, floor, promised, votes };
}

const mergeRows = (a: DecisionRow, b: DecisionRow): DecisionRow => ({
  subject: a.subject,
  promised: outranks(a.promised, b.promised) ? a.promised : b.promised,
  vote: higherVote(a.vote, b.vote),
});

/** @param end the end of the shortest page. Beyond it, the votes of one acceptor are unknown. */
function mergedRows(pages: readonly DecisionsPage[], end: Subject | null): readonly DecisionRow[] {
  const bySubject = new Map<Subject, DecisionRow>();
  for (const row of pages.flatMap((page) => page.rows)) {
    const other = bySubject.get(row.subject);
    if (other !== undefined) bySubject.set(row.subject, mergeRows(other, row));
    else if (end === null || compareSubjects(row.subject, end) <= 0) bySubject.set(row.subject, row);
  }
  return [...bySubject.values()].toSorted((a, b) => compareSubjects(a.subject, b.subject));
}

export function mergeDecisions(after: Subject, pages: readonly DecisionsPage[], mostRows?: number): DecisionsPage {
  const [end = null] = pages.flatMap((page) => page.upTo ?? []).toSorted(compareSubjects);
  // Equal pages of several acceptors can be one object. Its rows are sorted already.
  const all = pages.every((page) => page === pages[0]) ? (pages[0]?.rows ?? []) : mergedRows(pages, end);
  const values = all.map((row) => row.vote?.value);
  const rows = all.slice(0, fitting(values, mostRows));
  return { kind: "decisions", after, upTo: rows.length < all.length ? lastOfCutPage(rows).subject : end, rows };
}

/**
 * Y8: the vote for the value of a decision that no proposer can change any more, or null if these rows do not show one.
 * @param rows the rows of one decision, each from another acceptor of the same set.
 */
export function settledVote(rows: readonly DecisionRow[], majority: number): Vote | null {
  // M7: an inherited vote below its acceptor's promise does not count. Another acceptor may have inherited a higher
  // vote, and the inherited promise (M6) is the only sign of that.
  const votes: Vote[] = [];
  for (const { promised, vote } of rows) {
    if (vote === null) continue;
    const isOutranked = outranks(promised, vote.ballot) && outranks(promised, lowestBallot);
    if (!(vote.inherited === true && isOutranked)) votes.push(vote);
  }
  const holders = ({ ballot, value }: Vote): number =>
    votes.filter((other) => sameBallot(ballot, other.ballot) && value === other.value).length;
  return votes.find((vote) => holders(vote) >= majority) ?? null;
}

/** P10: the decisions for which `merged` has a higher vote than the page shows, also beyond the end of the page. */
export function lackingIn(page: DecisionsPage, merged: DecisionsPage): readonly Subject[] {
  const own = new Map(page.rows.map(({ subject, vote }) => [subject, vote?.ballot]));
  return merged.rows
    .filter(({ subject, vote }) => vote !== null && outranks(vote.ballot, own.get(subject) ?? null))
    .map(({ subject }) => subject);
}

/**
 * M17: after a lost majority, a surviving acceptor's vote may be for a value that was never chosen. The vote gets a
 * ballot so low that it outranks neither a value from a backup (M18) nor a choice of the new set.
 */
const demoted = ({ subject, vote }: DecisionRow): DecisionRow => ({
  subject,
  promised: lowestBallot,
  vote: vote === null ? null : { ...vote, ballot: survivorBallot(vote.ballot) },
});

/** The page that the acceptors of a new set inherit. @param pages the same page from a majority of the previous set. */
export function mergePages({ restart }: AcceptorSet, pages: readonly Page[]): Page {
  const [first] = pages;
  assert(first !== undefined, "M4 a majority has at least one page");
  const asInherited = (row: DecisionRow): DecisionRow => (restart === null ? row : demoted(row));
  switch (first.kind) {
    case "log": {
      const logPages = pages.filter((page) => page.kind === "log");
      if (restart === null) return mergeLog(first, logPages);
      const votes = [{ slot: slot(1), ballot: lowestBallot, value: restart }];
      return { kind: "log", after: slot(0), upTo: null, floor: slot(0), promised: lowestBallot, votes };
    }
    case "decisions": {
      const decisionsPages = pages.filter((page) => page.kind === "decisions");
      const merged = mergeDecisions(first.after, decisionsPages);
      return { ...merged, rows: merged.rows.map(asInherited) };
    }
    case "decision": {
      const rows = pages.flatMap((page) => (page.kind === "decision" ? [page.row] : []));
      return { kind: "decision", row: asInherited(rows.reduce(mergeRows)) };
    }
  }
}
