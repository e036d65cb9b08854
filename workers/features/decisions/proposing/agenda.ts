/**
 * The agenda of a group: the decisions for which a proposal or a read still waits. `decide.ts` asks the acceptors until
 * the agenda is empty. The agenda gives each waiting caller one result, and remembers which values were sent, so that
 * a failure can say whether its proposal may still be chosen (SPEC U1).
 */
import type { Chosen } from "../../../../src/paxos/learner.ts";
import type { Subject } from "../../../../src/paxos/messages.ts";
import { decodeProposal, type Decided } from "../../../../src/wire/decision-value.ts";
import { outcomeOf } from "../../../http/responses/outcome.ts";
import { Problem, withOutcome } from "../../../http/responses/problems.ts";
import type { KnownSet } from "../../../isolate/memory.ts";
import type { OwnValues } from "./ballot-run.ts";
import type { Finding } from "./known-votes.ts";
import type { EncodedProposal } from "./proposal.ts";

/** A chosen value, and the set of acceptors that chose it. */
export interface Learned extends Decided {
  readonly set: KnownSet;
}

/** The chosen value, or the failure. Null if the decision has no value. */
export type ReadResult = Learned | Error | null;

interface OpenDecision {
  /** The value of the waiting proposal. Null if a read waits. */
  readonly ownValue: string | null;
  readonly onResult: (result: ReadResult) => void;
  /** True once `ownValue` has left for an acceptor. */
  wasSent: boolean;
}

export class Agenda {
  readonly #open = new Map<Subject, OpenDecision>();

  addProposal({ subject, value }: EncodedProposal, onResult: (result: Learned | Error) => void): void {
    this.#open.set(subject, {
      ownValue: value,
      onResult: (result) => onResult(result ?? new Error("an attempt that proposes a value ends with one")),
      wasSent: false,
    });
  }

  addRead(subject: Subject, onResult: (result: ReadResult) => void): void {
    this.#open.set(subject, { ownValue: null, onResult, wasSent: false });
  }

  get isEmpty(): boolean {
    return this.#open.size === 0;
  }

  get subjects(): readonly Subject[] {
    return [...this.#open.keys()];
  }

  get ownValues(): OwnValues {
    return [...this.#open].map(([subject, { ownValue }]) => ({ subject, own: ownValue }));
  }

  /** A ballot may also send a rival's value, to complete it. Only the proposal's own value counts here. */
  noteSent(subject: Subject, value: string): void {
    const decision = this.#open.get(subject);
    if (decision?.ownValue === value) decision.wasSent = true;
  }

  /** Gives a caller what the acceptors have reported about its decision. */
  answer(subject: Subject, finding: Finding, set: KnownSet): void {
    const decision = this.#open.get(subject);
    if (decision === undefined) return;

    if (finding.type === "chosen") {
      decision.onResult({ ...decidedBy(finding), set });
      this.#open.delete(subject);
    } else if (decision.ownValue === null) {
      // That no value is chosen answers only a read. A proposal stays open for the next ballot.
      decision.onResult(null);
      this.#open.delete(subject);
    }
  }

  /** Tells all callers that their decisions have no value. */
  answerAllWithNothing(): void {
    for (const { onResult } of this.#open.values()) onResult(null);
    this.#open.clear();
  }

  /** The outcome of a `Problem` is replaced for each decision: it is `unknown` if the own value was sent. */
  failAll(failure: Error): void {
    for (const [subject, decision] of this.#open) this.#fail(subject, decision, failure);
  }

  /**
   * Keeps the first `most` proposals, and fails the others with `overloaded`. Their own requests may have calls left.
   * @returns how many proposals have failed.
   */
  limitProposals(most: number): number {
    const proposals = [...this.#open].filter(([, { ownValue }]) => ownValue !== null);
    const excess = proposals.slice(most);
    if (excess.length === 0) return 0;

    const failure = new Problem("overloaded", "the request has too few calls left for this proposal: send it again");
    for (const [subject, decision] of excess) this.#fail(subject, decision, failure);
    return excess.length;
  }

  #fail(subject: Subject, { onResult, wasSent }: OpenDecision, failure: Error): void {
    // A value that was sent may be chosen at any later time, so its outcome is unknown.
    onResult(failure instanceof Problem ? withOutcome(failure, outcomeOf(wasSent)) : failure);
    this.#open.delete(subject);
  }
}

/** Decodes a value that the acceptors have chosen. */
export function decidedBy({ value, ballot, acceptors }: Omit<Chosen, "slot">): Decided {
  const proposal = decodeProposal(value);
  if (proposal === null) throw new Error("a chosen value that no gateway wrote");

  const { round, proposer } = ballot;
  return { proposal, ballot: { round, proposer }, acceptors: acceptors.toSorted() };
}
