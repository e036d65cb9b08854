/**
 * What the replies of the acceptors have shown about a group of decisions, over all ballots and reads of that group.
 * A reply counts here even if it came too late for its own ballot or read (SPEC P7). This file sends nothing.
 */
import { higherBallot, outranks, type Ballot } from "../../../../src/paxos/ballot.ts";
import type { AttemptResult } from "../../../../src/paxos/decision.ts";
import { countVote, type Tallies } from "../../../../src/paxos/learner.ts";
import type { Members } from "../../../../src/paxos/membership.ts";
import { voteIn, type ProtocolReply, type Subject, type Vote } from "../../../../src/paxos/messages.ts";

/** What a ballot or a read has found out about a decision: its value (`chosen`), or that it has none (`nothing`). */
export type Finding = Exclude<AttemptResult, { type: "refused" }>;

export class KnownVotes {
  readonly #members: Members;
  #highestPromise: Ballot | null = null;
  /** By region and decision: the highest ballot under which the region's acceptor is known to have voted. */
  readonly #votedUnder = new Map<string, Map<Subject, Ballot>>();
  /** By decision: the count of the votes that replies have reported with their values. */
  readonly #tallies = new Map<Subject, Tallies>();
  /** The decisions for which a majority has reported the same vote. */
  readonly #choices = new Map<Subject, Finding>();

  constructor(members: Members) {
    this.#members = members;
  }

  /** The highest ballot that an acceptor has reported as its promise, for any of the decisions. */
  get highestPromise(): Ballot | null {
    return this.#highestPromise;
  }

  get hasAnyVote(): boolean {
    return this.#votedUnder.size > 0;
  }

  /** @returns the chosen value, or null if the reported votes do not prove a choice. */
  provenChoice(subject: Subject): Finding | null {
    return this.#choices.get(subject) ?? null;
  }

  /** Whether the region is known to have the value that was chosen under this ballot. Later ballots carry it too. */
  holds(region: string, subject: Subject, chosenUnder: Ballot): boolean {
    const votedUnder = this.#votedUnder.get(region)?.get(subject) ?? null;
    return !outranks(chosenUnder, votedUnder);
  }

  /** Takes note of one acceptor's reply about one decision. */
  record(region: string, subject: Subject, reply: ProtocolReply): void {
    if ("promised" in reply) this.#highestPromise = higherBallot(this.#highestPromise, reply.promised);

    // This reply confirms a new vote, but does not repeat its value.
    if (reply.type === "accepted") this.#noteVoter(region, subject, reply.ballot);

    const earlierVote = voteIn(reply);
    if (earlierVote !== null) {
      this.#count(region, subject, earlierVote);
      this.#noteVoter(region, subject, earlierVote.ballot);
    }
  }

  #noteVoter(region: string, subject: Subject, ballot: Ballot): void {
    const ballots = this.#votedUnder.getOrInsertComputed(region, () => new Map());
    if (outranks(ballot, ballots.get(subject) ?? null)) ballots.set(subject, ballot);
  }

  #count(region: string, subject: Subject, vote: Vote): void {
    const before: Tallies = this.#tallies.get(subject) ?? new Map();
    const { tallies, chosen } = countVote(before, this.#members, region, vote);
    this.#tallies.set(subject, tallies);
    if (chosen !== null) this.#choices.set(subject, { type: "chosen", ...chosen });
  }
}
