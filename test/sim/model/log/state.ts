/**
 * The model of the log: three acceptors, two proposers and a network, around the production `admit`, `stepAcceptor`,
 * `Log`, `AcceptorGroup`, `Calls` and `Barriers`. A leader proposes all its slots before any is chosen. Another takes
 * over with a higher ballot and the votes of any majority. A third replica may read concurrently. An observer records
 * sent values and durable votes. The invariants use these records, never the code under test. `Budgets` lists which
 * events the model covers.
 */
import type { Ballot } from "../../../../src/paxos/ballot.ts";
import type { ProtocolRequest } from "../../../../src/paxos/messages.ts";
import type { AcceptorStorage } from "../../../support/memory-acceptor.ts";
import type { Rule } from "./rule.ts";
import type { Waiting } from "./readings.ts";
import type { MachineState } from "./replay.ts";
import type { Budgets } from "./bounds.ts";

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
