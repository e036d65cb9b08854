/**
 * The short form of a page of decisions (SPEC W8). A row's promise usually equals the ballot of its vote, and the
 * decisions of a group share one ballot. So the page states each ballot once, and its rows have positions in that list.
 */
import * as v from "valibot";
import { sameBallot, type Ballot } from "../paxos/ballot.ts";
import type { DecisionRow } from "../paxos/change/messages.ts";
import type { Subject } from "../paxos/messages.ts";
import { slot } from "../support/brand.ts";
import { isList } from "../support/json/json-shape.ts";
import { limits } from "../support/limits.ts";
import { ballotSchema, readBy } from "./envelope.ts";

/** A decision has no other slot. */
const onlySlot = slot(1);

export const isDecisionSubject = (value: unknown): value is Subject =>
  typeof value === "string" && value.length <= limits.requests.decisionIdBytes + 16 && value.startsWith("decision/");

export const mostPageRows = limits.log.messagePageBytes / limits.decisions.ballotBytes;

/**
 * Equal rows give equal results, whichever objects they share.
 * @returns the ballots, and for each row `[subject, promise]`, followed by `ballot, value` if it has a vote, and by `true`
 * if that vote is inherited.
 */
export function packShortRows(rows: readonly DecisionRow[]): object {
  const ballots: Ballot[] = [];
  /** Gateways choose a new incarnation for each ballot, so it nearly always identifies the ballot. */
  const positions = new Map<string, number>();
  function positionOf(ballot: Ballot): number {
    const known = positions.get(ballot.incarnation);
    if (known !== undefined && sameBallot(ballot, ballots[known] ?? null)) return known;
    positions.set(ballot.incarnation, ballots.length);
    return ballots.push(ballot) - 1;
  }

  const packed = rows.map(({ subject, promised, vote }) => {
    if (vote === null) return [subject, positionOf(promised)];
    const row = [subject, positionOf(promised), positionOf(vote.ballot), vote.value];
    return vote.inherited === true ? [...row, true] : row;
  });
  return { ballots: ballots.map(({ round, proposer, incarnation }) => [round, proposer, incarnation]), rows: packed };
}

function readRow(packed: unknown, ballots: readonly Ballot[]): DecisionRow | null {
  if (!isList(packed)) return null;
  const subject = packed[0];
  const promised = typeof packed[1] === "number" ? ballots[packed[1]] : undefined;
  if (!isDecisionSubject(subject) || promised === undefined) return null;
  if (packed.length === 2) return { subject, promised, vote: null };

  const ballot = typeof packed[2] === "number" ? ballots[packed[2]] : undefined;
  const value = packed[3];
  if (ballot === undefined || typeof value !== "string") return null;
  if (packed.length === 4) return { subject, promised, vote: { slot: onlySlot, ballot, value } };
  const isInherited = packed.length === 5 && packed[4] === true;
  return isInherited ? { subject, promised, vote: { slot: onlySlot, ballot, value, inherited: true } } : null;
}

const shortForm = v.strictObject({
  ballots: v.array(ballotSchema),
  rows: v.custom<readonly unknown[]>((rows) => isList(rows) && rows.length <= mostPageRows),
});

/** Reads the rows without a schema for each, which would take several times as long. */
export const shortRowsSchema = readBy((packed): readonly DecisionRow[] | null => {
  const form = v.safeParse(shortForm, packed, { abortEarly: true });
  if (!form.success) return null;
  const rows = form.output.rows.map((row) => readRow(row, form.output.ballots));
  return rows.every((row) => row !== null) ? rows : null;
}, "rows in their short form");
