/**
 * Makes the calls in which the first prepares of a gateway travel with `identify` (SPEC F14). Each reply serves twice:
 * the search for the set takes its identity, and the ballot takes its promises. `src/paxos/piggyback.ts` has the rules.
 */
import { gatewayBallot, type Ballot } from "../../../../src/paxos/ballot.ts";
import type { AcceptorReply, ProtocolRequest, Subject } from "../../../../src/paxos/messages.ts";
import { countsInSet, identityIn } from "../../../../src/paxos/piggyback.ts";
import { randomIdentity } from "../../../../src/support/random.ts";
import type { RequestContext } from "../../../context.ts";
import type { KnownSet } from "../../../replica-client/memory.ts";
import type { PendingIdentities } from "../acceptor-set/acceptors.ts";
import { noteReply, type Replies } from "./calls.ts";
import { callAcceptor } from "../acceptor-set/driving.ts";

export interface Piggyback {
  readonly ballot: Ballot;
  readonly identities: PendingIdentities;
  /** The regions whose call has ended without an answer so far. */
  readonly unanswered: ReadonlySet<string>;
  /** Waits for a region's replies to the prepares. @returns null if they do not count in this set. */
  awaitReplies(set: KnownSet, region: string, prepares: readonly ProtocolRequest[]): Promise<Replies | null>;
}

/** Asks the acceptor of each configured region for its identity, and for a promise for each of the decisions. */
export function sendPiggyback(context: RequestContext, subjects: readonly Subject[], until: number): Piggyback {
  const { namespace } = context;
  const { regions } = context.config;
  const ballot = gatewayBallot(1, context.clock(), randomIdentity(context.random));
  const query = { type: "founding", namespace, body: { type: "identify" } } as const;
  const sentAt = context.now();
  const unanswered = new Set<string>();
  const call = async (region: string): Promise<AcceptorReply | null> => {
    const request = { ...query, region, prepares: { regions, ballot, subjects } };
    const reply = await callAcceptor(context, region, null, request, until);
    if (reply === null) unanswered.add(region);
    return reply;
  };
  const calls = new Map(regions.map((region: string) => [region, call(region)]));
  return {
    ballot,
    identities: new Map([...calls].map(([region, reply]) => [region, reply.then(identityIn)])),
    unanswered,
    async awaitReplies(set, region, prepares) {
      const reply = (await calls.get(region)) ?? null;
      if (!countsInSet(set.current, reply)) return null;
      const replies = noteReply(context, set, region, sentAt, reply);
      return prepares.map(({ subject }) => replies?.[subjects.indexOf(subject)] ?? null);
    },
  };
}
