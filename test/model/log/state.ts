/**
 * The model of the log: three acceptors, two proposers and a network, around the production `admit`, `stepAcceptor`,
 * `Log`, `AcceptorGroup`, `Calls` and `Barriers`. A leader proposes all its slots before any is chosen. Another takes
 * over with a higher ballot and the votes of any majority. A third replica may read concurrently. An observer records
 * sent values and durable votes. The invariants use these records, never the code under test. `Budgets` lists which
 * events the model covers.
 */
import type { stepAcceptor } from "../../../src/paxos/acceptor.ts";
import type { Ballot } from "../../../src/paxos/ballot.ts";
import type { admit } from "../../../src/paxos/enrolment.ts";
import type { ProtocolRequest } from "../../../src/paxos/messages.ts";
import { testMembers } from "../../support/memory-acceptor.ts";
import type { AcceptorStorage } from "../../support/memory-acceptor.ts";
import type { MakeBarriers, MakeLog } from "./machine.ts";
import type { Rule } from "./observer.ts";
import type { Waiting } from "./readings.ts";
import type { MachineState } from "./replay.ts";

/** The code under test. A broken twin replaces one part. */
export interface Roles {
  readonly admit: typeof admit;
  readonly stepAcceptor: typeof stepAcceptor;
  readonly makeLog: MakeLog;
  readonly makeBarriers: MakeBarriers;
  /** B2: the durable round that a restarted replica begins from, and the incarnation it takes. */
  readonly restart: (round: number, starts: number) => { readonly round: number; readonly incarnation: string };
}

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

export interface AcceptorState {
  readonly number: number;
  readonly storage: AcceptorStorage;
  /** A backup of the storage. */
  readonly copy: AcceptorStorage | null;
  /** The backup was restored, so the storage may be older than the acceptor's answers. */
  readonly restored: boolean;
  /** Observer: every vote ever cast here, as a set of the numbers of its slot and ballot. */
  readonly cast: number;
  /** Observer: the highest ballot that an answer of this acceptor promised or accepted. */
  readonly told: Ballot | null;
}

export const members = testMembers("a", "b", "c");
export const regions: readonly string[] = members.map((m) => m.region);

/** A message to an acceptor. */
export interface Request {
  readonly number: number;
  /** The sender, as an index of `State.machines`. */
  readonly from: number;
  readonly text: string;
  readonly body: ProtocolRequest;
  readonly seen: number;
  readonly title: string;
}

/** Equal sets are the same object. */
export interface SetOf<Item> {
  readonly number: number;
  readonly list: readonly Item[];
}

/** An answer and its request. */
export interface Answer extends Waiting {
  readonly from: number;
  /** A number for the answer that does not depend on which acceptor sent it. */
  readonly nameless: number;
  readonly says: string;
}

/** Observer: the value sent in phase 2 for each slot and ballot, by the number of the pair (`Pairs`). */
export interface Sent {
  readonly number: number;
  readonly values: ReadonlyMap<number, string>;
}

export interface State {
  readonly acceptors: readonly AcceptorState[];
  /** Requests that may (still) be delivered to each acceptor. */
  readonly requests: readonly SetOf<Request>[];
  /** The answers of each acceptor to calls that are still open. */
  readonly answers: readonly SetOf<Answer>[];
  /** Two proposers, and the reader where there is one. */
  readonly machines: readonly MachineState[];
  /** Ballots used, barriers started. */
  readonly used: readonly number[];
  readonly sent: Sent;
  /** Observer: slots and ballots under which a majority voted, as a set of the pairs' numbers. */
  readonly chosen: number;
  /** Observer: the highest slot that was acknowledged to a client. */
  readonly acknowledged: number;
  readonly left: Pick<Budgets, "proposerCrashes" | "emptiedAcceptors" | "restoredAcceptors" | "asksAgain">;
  /** Observer: a rule that the last step broke. */
  readonly broken: Rule | null;
}
