/**
 * Ballots: the numbers that order attempts to propose (Lamport 2001, section 2.2). They are immutable and totally
 * ordered, and each belongs to one incarnation of one proposer. Upholds B1 and B2.
 */
import { assert } from "../support/assert.ts";

export interface Ballot {
  /** Counts attempts, from 1. Persisted by a replica before it is sent (B2). */
  readonly round: number;
  /** The proposer's name: a replica's region, or a gateway's id for this ballot (`gatewayBallot`). */
  readonly proposer: string;
  /** Random, and new at each start of the proposer, so an old instance never shares a ballot with a new one. */
  readonly incarnation: string;
}

export function ballot(round: number, proposer: string, incarnation: string): Ballot {
  assert(Number.isSafeInteger(round) && round > 0, `B1 a round is a whole number from 1: ${round}`);
  return Object.freeze({ round, proposer, incarnation });
}

/**
 * A gateway's ballot for one attempt. In a crowd, ballots of a random order would let many newcomers interrupt the
 * first proposer. So the proposer's id begins with a number that falls with the clock, and within a round the earlier
 * ballot wins (P8). The number starts again every 65 s, or a ballot that was abandoned long ago would outrank its whole
 * round. Safety needs no clock, because the incarnation is random (B2).
 * @param clock in ms. @param fresh 128 random bits.
 */
export function gatewayBallot(round: number, clock: number, fresh: string): Ballot {
  const countdown = (~clock & 0xffff).toString(16).padStart(4, "0");
  return ballot(round, countdown + fresh.slice(countdown.length), fresh);
}

const compareText = (a: string, b: string): number => (a === b ? 0 : a < b ? -1 : 1);

/** Negative, zero or positive as `a` is below, equal to or above `b`. Zero only if all three fields are equal. */
export function compareBallots(a: Ballot, b: Ballot): number {
  return a.round - b.round || compareText(a.proposer, b.proposer) || compareText(a.incarnation, b.incarnation);
}

export const outranks = (a: Ballot, b: Ballot | null): boolean => b === null || compareBallots(a, b) > 0;
export const sameBallot = (a: Ballot, b: Ballot | null): boolean => b !== null && compareBallots(a, b) === 0;
export const higherBallot = (a: Ballot | null, b: Ballot | null): Ballot | null =>
  a === null ? b : outranks(a, b) ? a : b;

/** Below every proposer's ballot, because their names begin with a digit or a letter. Only copied votes have it. */
export const lowestBallot: Ballot = ballot(1, "!", "!");

/**
 * M17: the ballot under which a surviving acceptor's vote is copied to a new set after a majority was lost. These
 * ballots keep the order of the original ones, and all are below `lowestBallot`. The `incarnation` text grows with each
 * such recovery, so it is cut to the length that a message allows.
 */
export const survivorBallot = ({ round, proposer, incarnation }: Ballot): Ballot =>
  ballot(1, " ", `${String(round).padStart(16, "0")}${proposer} ${incarnation}`.slice(0, 256));
