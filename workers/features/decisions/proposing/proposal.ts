/**
 * A proposal on its way through the gateway: as a route has read it, and encoded for the acceptors. A decision is a
 * value that is chosen once. A proposal is one client's candidate for that value.
 */
import { decisionSubject, type Subject } from "../../../../src/paxos/messages.ts";
import { encodeProposal, type Proposal } from "../../../../src/wire/decision-value.ts";

/** A proposal, and the decision for which the client has made it. */
export interface DecisionProposal {
  /** The id of the decision. The proposal has an id of its own, by which a client recognizes that it has won. */
  readonly id: string;
  readonly proposal: Proposal;
}

/** The same proposal as the acceptors store it. */
export interface EncodedProposal {
  /** The acceptors' name for the decision. */
  readonly subject: Subject;
  /** The value of a vote. It contains the proposal's id, so equal texts mean the same proposal. */
  readonly value: string;
}

export function encodeForAcceptors({ id, proposal }: DecisionProposal): EncodedProposal {
  return { subject: decisionSubject(id), value: encodeProposal(proposal) };
}
