/** Ballots and votes as the columns of an acceptor's tables. */
import { ballot, type Ballot } from "../../src/paxos/ballot.ts";
import type { Vote } from "../../src/paxos/messages.ts";
import { slot } from "../../src/support/brand.ts";
import { numberIn, textIn, type SqlRow } from "../../src/support/storage/sql.ts";

export const packBallot = (b: Ballot): string => JSON.stringify([b.round, b.proposer, b.incarnation]);
export function unpackBallot(text: string): Ballot {
  const [round, proposer, incarnation] = JSON.parse(text) as [number, string, string];
  return ballot(round, proposer, incarnation);
}
export const ballotIn = (row: SqlRow, column: string): Ballot | null =>
  row[column] === null ? null : unpackBallot(textIn(row, column));

/** Encodes a vote's ballot. A vote that was copied from the previous set of acceptors gets a fourth item, `true`. */
export const packVoteBallot = ({ ballot: b, inherited }: Vote): string =>
  inherited === true ? JSON.stringify([b.round, b.proposer, b.incarnation, true]) : packBallot(b);
export function voteIn(row: SqlRow, value = textIn(row, "value")): Vote {
  const packed = textIn(row, "ballot");
  const vote = { slot: slot(numberIn(row, "slot")), ballot: unpackBallot(packed), value };
  return packed.endsWith("true]") ? { ...vote, inherited: true } : vote;
}
