/** The mutants of the log's model: first the broken code, then `logMutants` with the expected violations. */
import { emptySubjectState, stepAcceptor } from "../../../../src/paxos/acceptor.ts";
import { sameBallot, type Ballot } from "../../../../src/paxos/ballot.ts";
import { admit } from "../../../../src/paxos/identity.ts";
import { LOG, type ProtocolReply, type Vote } from "../../../../src/paxos/messages.ts";
import type { AcceptorGroup, ReplicaIdentity } from "../../../../src/replica/consensus/acceptor-group.ts";
import { Log, type LogCall, type LogEvent } from "../../../../src/replica/consensus/log.ts";
import type { ChosenValue } from "../../../../src/replica/messages.ts";
import type { Step } from "../../../../src/replica/step.ts";
import { slot, type Instant, type Slot } from "../../../../src/support/brand.ts";
import { enrolledStorage } from "../../../support/memory-acceptor.ts";
import { members, regions } from "./bounds.ts";
import type { Roles } from "./roles.ts";
import { logMutant, type LogMutant } from "./mutant.ts";

/** Sends a value for its first open slot when the first promise arrives. */
class ProposesBeforePhaseOneEnds extends Log {
  readonly #group: AcceptorGroup;
  constructor(self: ReplicaIdentity, group: AcceptorGroup, incarnation: string, round: number) {
    super(self, group, incarnation, round);
    this.#group = group;
  }
  override answered(step: Step, call: LogCall, reply: ProtocolReply | null, applied: Slot): LogEvent {
    const event = super.answered(step, call, reply, applied);
    if (reply?.type !== "promise" || this.phase !== "preparing") return event;
    const { ballot } = reply;
    const value = `[1,0,["${ballot.round}.${ballot.proposer}.${ballot.incarnation}/1"]]`;
    const body = { type: "accept", subject: LOG, ballot, slot: slot(1), value, stamp: 0, floor: slot(0) } as const;
    for (const region of regions) {
      this.#group.ask(step, { type: "accept", region, ballot, slot: body.slot }, region, body);
    }
    return event;
  }
}

/** The base class of mutants that misread promises. */
abstract class MisreadsPromises extends Log {
  abstract misread(reply: ProtocolReply & { readonly type: "promise" }): ProtocolReply;
  override answered(step: Step, call: LogCall, reply: ProtocolReply | null, applied: Slot): LogEvent {
    return super.answered(step, call, reply?.type === "promise" ? this.misread(reply) : reply, applied);
  }
}

/** Adopts the first vote that arrives for each slot, regardless of its ballot. */
class AdoptsTheFirstVote extends MisreadsPromises {
  received: readonly Vote[] = [];
  receivedFor: Ballot | null = null;
  override misread(reply: ProtocolReply & { readonly type: "promise" }): ProtocolReply {
    if (!sameBallot(reply.ballot, this.receivedFor)) this.received = [];
    this.receivedFor = reply.ballot;
    const votes = reply.votes.filter((vote) => {
      const first = this.received.find((other) => other.slot === vote.slot);
      return first === undefined || sameBallot(first.ballot, vote.ballot);
    });
    this.received = [...this.received, ...votes];
    return { ...reply, votes };
  }
}

/** Adopts only the first slot, although several were in flight. */
class IgnoresTheSecondSlot extends MisreadsPromises {
  override misread(reply: ProtocolReply & { readonly type: "promise" }): ProtocolReply {
    const votes = reply.votes.filter((vote) => vote.slot < 2);
    return { ...reply, votes, highest: votes.at(-1)?.slot ?? slot(0) };
  }
}

/** Keeps only the last page of a promise. */
class ForgetsEarlierPages extends MisreadsPromises {
  override misread(reply: ProtocolReply & { readonly type: "promise" }): ProtocolReply {
    return reply.next === null ? reply : { ...reply, votes: [], highest: slot(0) };
  }
}

/** Puts a client's value where a no-op belongs. */
class FillsHolesWithCommands extends Log {
  override answered(step: Step, call: LogCall, reply: ProtocolReply | null, applied: Slot): LogEvent {
    const event = super.answered(step, call, reply, applied);
    for (const [index, send] of step.sends.entries()) {
      const { message } = send;
      if (message.type !== "protocol" || message.body.type !== "accept" || message.body.value !== "[1,0,[]]") continue;
      const { ballot, slot: at } = message.body;
      const value = `[1,0,["${ballot.round}.${ballot.proposer}.${ballot.incarnation}/${at}"]]`;
      step.sends[index] = { ...send, message: { ...message, body: { ...message.body, value } } };
    }
    return event;
  }
}

/** Adds up the votes for a value across different ballots. */
class CountsAcrossBallots extends Log {
  override countVote(acceptor: string, vote: Vote, applied: Slot): void {
    super.countVote(acceptor, { ...vote, ballot: { round: 1, proposer: vote.value, incarnation: "any" } }, applied);
  }
}

/** Counts each vote for two acceptors. */
class CountsAVoteTwice extends Log {
  override countVote(acceptor: string, vote: Vote, applied: Slot): void {
    super.countVote(acceptor, vote, applied);
    super.countVote(regions.find((region) => region !== acceptor) ?? acceptor, vote, applied);
  }
}

/** Applies values as soon as they are chosen, ignoring the slot order. */
class AppliesAcrossHoles extends Log {
  waiting: readonly ChosenValue[] = [];
  override learn(entry: ChosenValue, applied: Slot): void {
    super.learn(entry, applied);
    this.waiting = [...this.waiting, entry];
  }
  override nextChosen(applied: Slot): ChosenValue | null {
    const [next = null, ...rest] = this.waiting;
    this.waiting = rest;
    return next === null ? null : { slot: slot(applied + 1), value: next.value };
  }
  /** The log's own assertion would stop the replica before the model sees the wrong value. */
  override applied(at: Slot): Instant | null {
    const isChosen = super.nextChosen(slot(at - 1)) !== null;
    return isChosen ? super.applied(at) : null;
  }
}

type NewLog = new (self: ReplicaIdentity, group: AcceptorGroup, incarnation: string, round: number) => Log;
const made = (Broken: NewLog): Partial<Roles> => ({ makeLog: (...start) => new Broken(...start) });

export const logMutants: readonly LogMutant[] = [
  logMutant(
    "proposes before phase 1 ended",
    "P1",
    "P1 a majority promised first",
    {},
    made(ProposesBeforePhaseOneEnds),
  ),
  logMutant(
    "adopts the first vote it sees",
    "P3",
    "C2 a chosen value never changes",
    { slots: 1, ballots: [2, 1] },
    made(AdoptsTheFirstVote),
  ),
  logMutant("takes over the first slot only", "P3", "P3 new values come last", {}, made(IgnoresTheSecondSlot)),
  logMutant(
    "forgets the earlier pages of a promise",
    "P3",
    "C2 a chosen value never changes",
    { pageRows: 1 },
    made(ForgetsEarlierPages),
  ),
  logMutant(
    "fills a hole with a client's value",
    "P3, X3",
    "P3 new values come last",
    {},
    made(FillsHolesWithCommands),
  ),
  logMutant("counts votes across ballots", "C1", "C1 what is learned is chosen", {}, made(CountsAcrossBallots)),
  logMutant("counts a vote for two acceptors", "Q1", "C1 what is learned is chosen", {}, made(CountsAVoteTwice)),
  logMutant("applies across a hole", "L1", "C1 what is learned is chosen", {}, made(AppliesAcrossHoles)),
  logMutant(
    "reuses a ballot after a crash",
    "B2, P4",
    "P4 one value for each slot and ballot",
    { ballots: [2, 1], proposerCrashes: 1 },
    { restart: () => ({ round: 0, incarnation: "start-1" }) },
  ),
  logMutant(
    "accepts without promising",
    "A3",
    "A1-A3 no promise goes down",
    {},
    {
      stepAcceptor(view, request, clock) {
        const outcome = stepAcceptor(view, request, clock);
        return {
          ...outcome,
          persist: outcome.persist.filter((c) => request.type !== "accept" || c.type !== "promised"),
        };
      },
    },
  ),
  logMutant(
    "accepts below its promise",
    "A2",
    "A1-A2 no ballot below the promise is served",
    {},
    {
      stepAcceptor(view, request, clock) {
        if (request.type !== "accept") return stepAcceptor(view, request, clock);
        return stepAcceptor(
          { ...view, subjectState: (of) => ({ ...view.subjectState(of), promised: null }) },
          request,
          clock,
        );
      },
    },
  ),
  logMutant(
    "calls its first page the last",
    "A4",
    "P3 new values come last",
    { pageRows: 1 },
    {
      stepAcceptor(view, request, clock) {
        const { persist, reply } = stepAcceptor(view, request, clock);
        if (reply.type !== "promise" || reply.next === null) return { persist, reply };
        return { persist, reply: { ...reply, next: null, highest: reply.votes.at(-1)?.slot ?? slot(0) } };
      },
    },
  ),
  logMutant(
    "promises what it trimmed",
    "L6",
    "C2 a chosen value never changes",
    { oneAtATime: true, refusalsDelivered: true },
    {
      stepAcceptor(view, request, clock) {
        if (request.type !== "prepare") return stepAcceptor(view, request, clock);
        const { promised } = view.subjectState(request.subject);
        return stepAcceptor({ ...view, subjectState: () => ({ ...emptySubjectState, promised }) }, request, clock);
      },
    },
  ),
  logMutant(
    "founds itself on a message",
    "F1",
    "A1-A2 no ballot below the promise is served",
    { emptiedAcceptors: 1 },
    {
      admit(storedIdentity, counter, address) {
        if (storedIdentity !== null) return admit(storedIdentity, counter, address);
        return { admitted: true, persist: enrolledStorage(members, address.region).storedIdentity };
      },
    },
  ),
  logMutant(
    "ignores the counter that others saw",
    "F5",
    "P3 new values come last",
    { slots: 1, ballots: [2, 0], restoredAcceptors: 1, requestsOnce: true },
    { admit: (storedIdentity, counter, address) => admit(storedIdentity, counter, { ...address, seen: 0 }) },
  ),
];
