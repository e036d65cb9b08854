/**
 * Lowers the page sizes, so that even a small simulated store needs several pages. The code reads the limits at the
 * start of each page, so they stay lowered for the whole run.
 */
import { limits } from "../../src/support/limits.ts";
import { lower } from "../support/lower-limits.ts";

const few = {
  /** Votes in a promise or a barrier's answer, and batches for a replica that is behind. */
  messagePageRows: 6,
  /** Entries of a range, and instances of a lookup. */
  pageKeys: 9,
  /** Events per watch request. Some transactions produce more. */
  watchEvents: 3,
  /** Promises of decisions get rows early, and small groups have bundles whose rows wait. An idle write has steps. */
  openPromiseCharacters: 300,
  openPromiseSteps: 20,
  leastBundledVotes: 2,
  waitingRows: 6,
  idleRows: 2,
  /** Near a much larger quota, a store would keep its compacted batches (O5). */
  defaultQuotaBytes: 1e9,
};

const fewer = {
  /** Some lock requests find the queue full and succeed on a retry. */
  waitListEntries: 2,
  /** With more pages, a compaction can happen between two of them. */
  pageKeys: 5,
  /** Chosen batches wait for the next event. */
  examinedKeysPerEvent: 20,
  /** Unchanged. It is listed so that it is restored if a run ends during `narrowQueues`. */
  waitingCommands: limits.log.waitingCommands,
};

/** @returns a function that restores the limits. */
export const useSmallPages = (): (() => void) => lower(few);
/** For runs with clients of the public API. */
export const useSmallerPages = (): (() => void) => lower(fewer);

const { messagePageRows } = limits.log;

/** Gives pages of votes and batches their size of production for the rest of the run. */
export const useFullMessagePages = (): void => void lower({ messagePageRows });

/** Makes acceptors cut their reply to a group after two votes. */
export const useShortReplies = (): (() => void) => lower({ groupReplyBytes: 50 });

/** Makes the replicas' command queues too short for a batch. @returns a function that restores the limit. */
export const narrowQueues = (): (() => void) => lower({ waitingCommands: 6 });
