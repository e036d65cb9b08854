/** The bounds of the model of the log: its acceptors, and how often each event may occur. */
import { testMembers } from "../../../support/memory-acceptor.ts";

/**
 * How often each event may occur in one run. Messages in flight, loss, reordering and (unless `requestsOnce`)
 * duplication are unlimited. A lost message is one that is never delivered: every state is checked, and a proposer may
 * start again at any time. A crashed proposer keeps its round and its applied slots.
 *
 * The model does not cover:
 * - time, apart from these budgets, so T2 never rejects a timestamp;
 * - an acceptor crash before a write is durable (the single-decree model covers D1);
 * - `Leadership`: any proposer may try to lead at any time;
 * - initialization and paged snapshots;
 * - delayed rejections: a rejection is computed when it is read.
 */
export interface Budgets {
  readonly slots: number;
  /** Ballots of the first and of the second proposer. */
  readonly ballots: readonly [number, number];
  readonly proposerCrashes: number;
  /** An acceptor loses all that it stored, its identity included. */
  readonly emptiedAcceptors: number;
  /** An acceptor is restored from a backup. Needs `requestsOnce`, because the state then includes counters. */
  readonly restoredAcceptors: number;
  /** How often all open calls of a leader fail and are retried. */
  readonly asksAgain: number;
  /** A proposer may receive `outranked`, and then chooses a ballot above the reported one. */
  readonly refusalsDelivered: boolean;
  /** True: an answer may reach its proposer after the phase that asked for it is over. */
  readonly lateAnswers: boolean;
  /** Votes in one page of a promise. */
  readonly pageRows: number;
  /**
   * The leader proposes a slot only after applying the previous one. It also trims that one, as if a third replica
   * always kept up (L5). A replica behind the floor loads a snapshot (L6).
   */
  readonly oneAtATime: boolean;
  /** No request is delivered twice, which bounds the counters. Rejections are then ordinary messages. */
  readonly requestsOnce: boolean;
  /** Barriers that a third replica starts; it proposes nothing. */
  readonly reads: number;
  /** True: the reader counts the votes in the acceptors' answers. False: it learns only from peers. */
  readonly readerCounts: boolean;
  /**
   * Disables the partial-order reduction (`readings.ts`): reading an answer is a step even if nothing is sent. The many
   * additional states look the same to other nodes.
   */
  readonly readingIsAStep: boolean;
  /** True: the proposers' clocks show the highest slot acknowledged so far, as the reader's always does. */
  readonly clocks: boolean;
}

export const noBudgets: Budgets = {
  slots: 2,
  ballots: [1, 1],
  proposerCrashes: 0,
  emptiedAcceptors: 0,
  restoredAcceptors: 0,
  asksAgain: 0,
  refusalsDelivered: false,
  lateAnswers: false,
  pageRows: Number.POSITIVE_INFINITY,
  oneAtATime: false,
  requestsOnce: false,
  reads: 0,
  readerCounts: false,
  readingIsAStep: false,
  clocks: false,
};

export const members = testMembers("a", "b", "c");

export const regions: readonly string[] = members.map((m) => m.region);
