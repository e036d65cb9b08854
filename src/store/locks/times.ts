/** The times of wait list entries, for people who inspect a lock. They are derived from existing rows. */
import { revision, type ByteString } from "../../support/brand.ts";
import type { History } from "../engine/history/history.ts";
import type { Keys } from "../engine/keys/keys.ts";
import type { Leases } from "../engine/leases/leases.ts";
import { endOf } from "../engine/leases/rules.ts";
import type { Entry } from "../shared/entry.ts";
import { entryDigits } from "./wait-list.ts";

export interface EntryTimes {
  /** The time until the entry expires without a renewal. */
  readonly remainingMs: number;
  /** When the entry became the first, in log time. Null for a waiting entry, or if the history no longer tells. */
  readonly firstAt: number | null;
}

interface Tables {
  readonly keys: Keys;
  readonly history: History;
  readonly leases: Leases;
}

/**
 * The rows before an entry that are searched for the release of the previous holder. If more waiters than these have
 * given up in between, `firstAt` is too early, but by no more than the entry has waited.
 */
const rowsAhead = 128;

const waitListOf = (key: ByteString): ByteString => key.slice(0, -entryDigits) as ByteString;

/** @param entries in key order, beginning with the first entry of each wait list. Null for an entry that has ended. */
export function entryTimes(
  { keys, history, leases }: Tables,
  entries: readonly (Entry | null)[],
  now: number,
): readonly (EntryTimes | null)[] {
  const firstAt = ({ key, createRevision }: Entry): number | null => {
    const ahead = keys.lastChangeAtEnd({ from: waitListOf(key), exclusive: false, until: key }, rowsAhead);
    return history.timeOf(revision(Math.max(createRevision, ahead)));
  };
  let previous: ByteString | null = null;
  return entries.map((entry) => {
    const lease = entry === null || entry.lease === null ? null : leases.get(entry.lease);
    if (entry === null || lease === null) return null;
    const isFirst = waitListOf(entry.key) !== previous;
    previous = waitListOf(entry.key);
    return { remainingMs: Math.max(0, endOf(lease) - now), firstAt: isFirst ? firstAt(entry) : null };
  });
}
