/**
 * Pages of a few rows: what is told page by page is told in several of them, although a simulated store is small. Limits are
 * read whenever a page begins, so they are changed for as long as a run lasts.
 */
import { limits } from "../../src/support/limits.ts";

const few = {
  /** Votes in a promise or a barrier's answer, and batches for a replica that is behind. */
  messagePageRows: 6,
  /** Entries of a range, and instances of a lookup. */
  pageKeys: 9,
  /** Events for one question of a watcher: fewer than some transactions make. */
  watchEvents: 3,
};

const fewer = {
  /** Some who want a lock find its queue full, and have a place a little later. */
  queuePlaces: 2,
  /** History is compacted between two of so many pages. */
  pageKeys: 5,
  /** Chosen batches wait for the next event. */
  examinedKeysPerEvent: 20,
  /** As it is, but put back after a run that ended while it was lower (`narrowQueues`). */
  waitingCommands: limits.waitingCommands,
};

/** @returns puts all back as it was. */
export const turnSmallPages = (): (() => void) => lower(few);
/** Where clients of the public API take part. */
export const turnSmallerPages = (): (() => void) => lower(fewer);

/** Replicas take so few commands at a time that a batch does not fit. @returns ends this. */
export const narrowQueues = (): (() => void) => lower({ waitingCommands: 6 });

/** @returns a function that restores the limits. */
export function lower(lowered: Readonly<Record<string, number>>): () => void {
  const changed: Record<string, number> = limits;
  const before = Object.fromEntries(Object.keys(lowered).map((name) => [name, changed[name] ?? 0]));
  Object.assign(changed, lowered);
  return () => {
    Object.assign(changed, before);
  };
}
