/**
 * Sends messages about decisions to one acceptor of a set, with the address that SPEC F3-F5 require. Several messages
 * share a call (P6).
 */
import { fitting } from "../../../../src/paxos/change/pages.ts";
import { incarnationOf, setDigest } from "../../../../src/paxos/membership.ts";
import type { Address, AcceptorReply, AcceptorRequest, GroupRequest } from "../../../../src/paxos/messages.ts";
import { valueIn, type ProtocolReply, type ProtocolRequest } from "../../../../src/paxos/messages.ts";
import type { RequestContext } from "../../../context.ts";
import type { KnownSet } from "../../../replica-client/memory.ts";
import { noteRefusal } from "../acceptor-set/acceptors.ts";
import { callAcceptor, heal } from "../acceptor-set/driving.ts";

/** In the order of the requests. Null for a request that the acceptor has refused, or has not answered in time. */
export type Replies = readonly (ProtocolReply | null)[];

/** @param holdMs for a single inquiry: how long the acceptor may delay its reply while it has no vote. */
export async function askGroup(
  context: RequestContext,
  set: KnownSet,
  region: string,
  requests: readonly ProtocolRequest[],
  until: number,
  holdMs: number,
): Promise<Replies> {
  const askAlone = async (body: ProtocolRequest): Promise<ProtocolReply | null> => {
    const address = addressOf(context, set, region);
    const replies = await call(context, set, { type: "protocol", address, body, ...(holdMs > 0 && { holdMs }) }, until);
    return replies?.[0] ?? null;
  };
  if (requests.length < 2) return Promise.all(requests.map(askAlone));
  const calls: Promise<Replies>[] = [];
  for (const rest = [...requests]; rest.length > 0;) {
    const steps = rest.splice(0, fitting(rest.map((step) => valueIn(step) ?? "")));
    const sent = callGroup(context, set, region, { type: "steps", steps }, until);
    calls.push(sent.then((replies) => steps.map((_, at) => replies?.[at] ?? null)));
  }
  return (await Promise.all(calls)).flat();
}

/** @returns null if the acceptor has refused, or has not answered in time. */
export const callGroup = (
  context: RequestContext,
  set: KnownSet,
  region: string,
  body: GroupRequest,
  until: number,
): Promise<Replies | null> =>
  call(context, set, { type: "group", address: addressOf(context, set, region), body }, until);

const addressOf = (context: RequestContext, { members, seen }: KnownSet, region: string): Address => ({
  ...context.address(region),
  set: setDigest(members),
  incarnation: incarnationOf(members, region) ?? "none",
  seen: seen.get(region) ?? 0,
});

async function call(
  context: RequestContext,
  set: KnownSet,
  request: Extract<AcceptorRequest, { address: Address }>,
  until: number,
): Promise<Replies | null> {
  const { region } = request.address;
  const sentAt = context.now();
  const reply = await callAcceptor(context, region, set.current.plan, request, until);
  return noteReply(context, set, region, sentAt, reply);
}

/** Updates what this gateway knows of the set. @returns null if the acceptor has refused, or has not answered. */
export function noteReply(
  context: RequestContext,
  set: KnownSet,
  region: string,
  sentAt: number,
  reply: AcceptorReply | null,
): Replies | null {
  if (reply?.type !== "protocol" && reply?.type !== "group") {
    if (reply?.type === "not-member") set.lost.add(region);
    noteRefusal(context, set, reply);
    return null;
  }
  set.seen.set(region, Math.max(reply.counter, set.seen.get(region) ?? 0));
  set.confirmedAt.set(region, Math.max(sentAt, set.confirmedAt.get(region) ?? sentAt));
  if (reply.full === true) set.full.add(region);
  else set.full.delete(region);
  if (reply.decisionBytes !== undefined) set.decisionBytes = Math.max(reply.decisionBytes, set.decisionBytes ?? 0);
  if (reply.abandoned !== undefined) heal(context, set, reply.abandoned);
  if (reply.type === "protocol") return [reply.body];
  if (reply.replies.includes(null)) noteRefusal(context, set, { type: "inheriting", set: set.current });
  return reply.replies;
}
