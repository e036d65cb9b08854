/**
 * Piggybacked prepares. A gateway that knows no set of acceptors must ask for their identities before phase 1, which
 * would cost a round trip. So its first prepares travel with `identify`. Pure functions. Upholds F14.
 *
 * The gateway cannot name the set in these prepares, so the usual checks change sides. The acceptor checks that all
 * acceptors have stored the set (F3), and the gateway checks that the promise comes from its set (F4). A gateway without
 * a set has seen no counter (F5). A promise that does not count equals a lost reply.
 */
import { setDigest, type AcceptorSet } from "./membership.ts";
import { decisionPrepare, type AcceptorReply, type AcceptorRequest, type Identity } from "./messages.ts";

type Query = Extract<AcceptorRequest, { type: "founding" }>;
type Group = Extract<AcceptorRequest, { type: "group" }>;
type GroupReply = Extract<AcceptorReply, { type: "group" }>;

/**
 * The query's prepares as an ordinary group, addressed to the acceptor with this identity.
 * @returns null if the query has none, or if the acceptor must ignore them.
 */
export function unpackPrepares({ namespace, region, prepares }: Query, identity: Identity): Group | null {
  // A sealed acceptor has the identity `moved`, and a retired one `retired`.
  if (prepares === undefined || identity.type !== "enrolled" || !identity.open) return null;
  const { members, incarnation } = identity;
  // A gateway with other regions may refuse this set, so it must not interrupt the set's proposers.
  if (members.map((member) => member.region).join() !== prepares.regions.toSorted().join()) return null;
  const steps = prepares.subjects.map((subject) => decisionPrepare(subject, prepares.ballot));
  const address = { namespace, region, set: setDigest(members), incarnation, seen: 0 };
  return { type: "group", address, body: { type: "steps", steps } };
}

/** A later set gets a new ballot. A search never calls its acceptors, so none of them has had the prepares. */
export const mayContinueBallot = (found: AcceptorSet): boolean => found.epoch === 0;

/** True if an acceptor has handled the piggybacked prepares as a member of the set that the gateway has found. */
export function countsInSet(found: AcceptorSet, reply: AcceptorReply | null): reply is GroupReply {
  if (reply?.type !== "group" || reply.identity?.type !== "enrolled") return false;
  return setDigest(reply.identity.members) === setDigest(found.members);
}

/** The identity in a reply to a query, whether or not the acceptor has handled prepares. */
export function identityIn(reply: AcceptorReply | null): Identity | null {
  return reply?.type === "identity" || reply?.type === "group" ? (reply.identity ?? null) : null;
}
