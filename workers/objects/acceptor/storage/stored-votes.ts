/**
 * Ballots and votes as the columns of an acceptor's tables, with their checksums (SPEC D4).
 *
 * A disk can change a byte without an error. A read, or a change of regions, would then spread the wrong value to the
 * other acceptors. So a stored ballot has a fourth item: a checksum of everything that the acceptor states with it.
 * Releases up to 0.15.0 wrote none, so their rows are read unchecked.
 */
import { DamagedRow } from "../../../../src/paxos/acceptor.ts";
import { ballot, type Ballot } from "../../../../src/paxos/ballot.ts";
import type { Subject, Vote } from "../../../../src/paxos/messages.ts";
import { InvariantError } from "../../../../src/support/assert.ts";
import type { Slot } from "../../../../src/support/brand.ts";
import { Hash } from "../../../../src/support/hash.ts";

export const checksumLength = 8;

export function checksumOf(...parts: readonly (string | number)[]): string {
  const hash = new Hash();
  hash.add(...parts);
  return hash.shortHex();
}

/** A short number, because each narrow row has it. It is never 0. */
export function idChecksum(id: string): number {
  const hash = new Hash();
  hash.add(id);
  return hash.short() & 0x7fffff || 1;
}

const promiseChecksum = (subject: Subject, { round, proposer, incarnation }: Ballot): string =>
  checksumOf(subject, round, proposer, incarnation);

export function voteChecksum(subject: Subject, { slot, ballot: b, value, inherited }: Vote): string {
  // SQLite stores UTF-8, which has no lone surrogates.
  return checksumOf(subject, slot, b.round, b.proposer, b.incarnation, inherited ? 1 : 0, value.toWellFormed());
}

/** @param marks what follows the ballot: a checksum, and `true` for a vote from the previous set of acceptors. */
export const packBallot = (b: Ballot, ...marks: readonly (string | true)[]): string =>
  JSON.stringify([b.round, b.proposer, b.incarnation, ...marks]);

export const packPromise = (subject: Subject, promised: Ballot): string =>
  packBallot(promised, promiseChecksum(subject, promised));

export function packVoteBallot(subject: Subject, vote: Vote): string {
  const checksum = voteChecksum(subject, vote);
  return vote.inherited === true ? packBallot(vote.ballot, checksum, true) : packBallot(vote.ballot, checksum);
}

export interface Unpacked {
  readonly ballot: Ballot;
  readonly checksum: string | undefined;
  readonly isInherited: boolean;
}

export function unpackBallot(text: string): Unpacked {
  const items = JSON.parse(text) as [number, string, string, (string | true)?, true?];
  const checksum = items[3] === true ? undefined : items[3];
  return { ballot: ballot(items[0], items[1], items[2]), checksum, isInherited: items.at(-1) === true };
}

export function unpackPromise(subject: Subject, text: string): Ballot {
  const { ballot: promised, checksum } = unpackBallot(text);
  if (checksum !== undefined && checksum !== promiseChecksum(subject, promised)) throw new DamagedRow(subject);
  return promised;
}

export function checkedVote(subject: Subject, slot: Slot, stored: Unpacked, value: string): Vote {
  const plain = { slot, ballot: stored.ballot, value };
  const vote: Vote = stored.isInherited ? { ...plain, inherited: true } : plain;
  if (stored.checksum !== undefined && stored.checksum !== voteChecksum(subject, vote)) throw new DamagedRow(subject);
  return vote;
}

/** Runs the decoding of a row. @throws {DamagedRow} also if a column no longer has its type or its syntax. */
export function decodeRow<Result>(decode: () => Result): Result {
  try {
    return decode();
  } catch (error) {
    const isMalformed = error instanceof SyntaxError || error instanceof TypeError || error instanceof InvariantError;
    throw isMalformed ? new DamagedRow("a row is malformed", { cause: error }) : error;
  }
}
