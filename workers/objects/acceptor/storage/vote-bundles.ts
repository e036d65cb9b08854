/**
 * Makes it cheap for an acceptor to store many small votes at once (SPEC D5). Called by `decision-rows.ts`.
 *
 * Decisions often have random ids, so each new row changes another page of the table `decisions`. If the rows held the
 * votes, those pages would also fill and split often. So votes that arrive together are appended to the table `bundles`,
 * about a page of them in each row (a "bundle"). A decision's own row then only points to its vote, with a "place":
 *
 *     place = bundle's id | offset in the bundle (12 bits) | length (9 bits)
 *
 * A bundle has one ballot, which is also the promise of its decisions. Each vote is its checksum, followed by its value.
 */
import type { Ballot } from "../../../../src/paxos/ballot.ts";
import type { Subject, Vote } from "../../../../src/paxos/messages.ts";
import { slot } from "../../../../src/support/brand.ts";
import { utf8Length } from "../../../../src/support/bytes.ts";
import { numberIn, type Sql } from "../../../../src/support/storage/sql.ts";
import { checkedVote, checksumLength, packBallot, voteChecksum, type Unpacked } from "./stored-votes.ts";

export const createBundles = "CREATE TABLE IF NOT EXISTS bundles (id INTEGER PRIMARY KEY, ballot TEXT, votes BLOB)";

const lengthBits = 9;
const offsetBits = 12;
/** With its ballot, a bundle then fits one page of 4 KiB. So the read of a vote needs no further page. */
const bundleBytes = 3_950;

/** The largest value whose length fits into a place. */
export const bundledValueBytes = 2 ** lengthBits - 1 - checksumLength;

const lengthSql = `(place & ${2 ** lengthBits - 1})`;
const offsetSql = `(place >> ${lengthBits} & ${2 ** offsetBits - 1})`;

/** Parts of statements on the table `decisions`. They give null for a row without a place. */
export const bundleSql = {
  join: `LEFT JOIN bundles ON bundles.id = place >> ${lengthBits + offsetBits}`,
  /** A vote's checksum and value, which `bundledVote` takes apart. */
  entry: `CAST(substr(votes, ${offsetSql} + 1, ${lengthSql}) AS TEXT)`,
  valueBytes: `${lengthSql} - ${checksumLength}`,
} as const;

/** @throws {DamagedRow} if the vote is damaged, or a damaged place has pointed to other bytes. */
export function bundledVote(subject: Subject, { ballot, isInherited }: Unpacked, entry: string): Vote {
  const stored = { ballot, isInherited, checksum: entry.slice(0, checksumLength) };
  return checkedVote(subject, slot(1), stored, entry.slice(checksumLength));
}

/** Appends votes under this ballot. @returns each subject with the place of its vote. */
export function appendVotes(
  sql: Sql,
  ballot: Ballot,
  votes: readonly { readonly subject: Subject; readonly vote: Vote }[],
): readonly (readonly [Subject, number])[] {
  const places: (readonly [Subject, number])[] = [];
  // The bundle that is being filled. Its places lack the bundle's id, which is known only after the insert.
  let bundle = { text: "", bytes: 0, places: [] as (readonly [Subject, number])[] };

  const store = (): void => {
    const insert = "INSERT INTO bundles (ballot, votes) VALUES (?, CAST(? AS BLOB)) RETURNING id";
    const [row = {}] = sql.all(insert, packBallot(ballot), bundle.text);
    const start = numberIn(row, "id") * 2 ** (lengthBits + offsetBits);
    for (const [subject, place] of bundle.places) places.push([subject, start + place]);
    bundle = { text: "", bytes: 0, places: [] };
  };

  for (const { subject, vote } of votes) {
    const length = checksumLength + utf8Length(vote.value);
    if (bundle.bytes + length > bundleBytes) store();
    bundle.places.push([subject, bundle.bytes * 2 ** lengthBits + length]);
    bundle.text += voteChecksum(subject, vote) + vote.value;
    bundle.bytes += length;
  }
  store();
  return places;
}
