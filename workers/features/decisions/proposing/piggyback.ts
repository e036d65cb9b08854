/**
 * Saves a new gateway one round trip. Before its first ballot, a gateway must find the namespace's set of acceptors, by
 * asking each acceptor for its identity. The prepares of that ballot travel in the same calls ("piggyback", SPEC F14).
 *
 * So each reply serves twice: the search for the set takes its identity, and the ballot takes its promises.
 * `src/paxos/piggyback.ts` has the rules for when such a promise counts.
 */
import { gatewayBallot, type Ballot } from "../../../../src/paxos/ballot.ts";
import type { AcceptorReply, Identity, ProtocolRequest, Subject } from "../../../../src/paxos/messages.ts";
import { countsInSet, identityIn } from "../../../../src/paxos/piggyback.ts";
import { limits } from "../../../../src/support/limits.ts";
import { randomIdentity } from "../../../../src/support/random.ts";
import type { RequestContext } from "../../../context.ts";
import type { KnownSet } from "../../../isolate/memory.ts";
import type { PendingIdentities } from "../acceptor-set/search.ts";
import { noteReply, type Replies } from "./calls.ts";
import { callAcceptor } from "../call-acceptor.ts";
import { OpenCalls } from "./open-calls.ts";

/** The calls that have left. */
export interface Piggyback {
  /** The ballot of the prepares. */
  readonly ballot: Ballot;
  /** Has these calls, and takes the further calls of the ballot. */
  readonly openCalls: OpenCalls;
  /** For the search: the identity in each region's reply. */
  readonly identities: PendingIdentities;
  /** The regions whose call has ended without an answer so far. */
  readonly unanswered: ReadonlySet<string>;
  /**
   * For the ballot: waits for a region's replies, and returns them in the order of `prepares`.
   * @param set the set that the search has found.
   * @returns null if the acceptor has not handled the prepares as a member of that set.
   */
  awaitReplies(set: KnownSet, region: string, prepares: readonly ProtocolRequest[]): Promise<Replies | null>;
}

/** Asks the acceptor of each configured region for its identity, and for a promise for each of the decisions. */
export function sendPiggyback(context: RequestContext, subjects: readonly Subject[], until: number): Piggyback {
  const { namespace } = context;
  const { regions } = context.config;
  const firstRound = 1;
  const ballot = gatewayBallot(firstRound, context.clock(), randomIdentity(context.random));
  const sentAt = context.now();
  const unanswered = new Set<string>();
  const openCalls = new OpenCalls(context);

  async function ask(region: string): Promise<AcceptorReply | null> {
    const prepares = { regions, ballot, subjects };
    const request = { type: "founding", namespace, body: { type: "identify" }, region, prepares } as const;
    // A search always asks a region's original acceptor, which no plan for a change of regions has created.
    const plan = null;
    const call = callAcceptor(context, region, plan, request, until, limits.log.decisionMs);
    const reply = await openCalls.watch(call, limits.log.callMs);
    if (reply === null) unanswered.add(region);
    return reply;
  }

  const calls = new Map<string, Promise<AcceptorReply | null>>();
  const identities = new Map<string, Promise<Identity | null>>();
  for (const region of regions) {
    const call = ask(region);
    calls.set(region, call);
    identities.set(region, call.then(identityIn));
  }

  return {
    ballot,
    openCalls,
    identities,
    unanswered,
    async awaitReplies(set, region, prepares) {
      const reply = (await calls.get(region)) ?? null;
      if (!countsInSet(set.current, reply)) return null;

      // The acceptor has replied in the order of `subjects`.
      const replies = noteReply(context, set, region, sentAt, reply);
      return prepares.map(({ subject }) => replies?.[subjects.indexOf(subject)] ?? null);
    },
  };
}
