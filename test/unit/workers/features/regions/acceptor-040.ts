/** How an acceptor of version 0.4.0 differs on the wire. Its votes and their storage are those of this version. */
import { hasEarlyValue, stepsIn, type AcceptorReply, type AcceptorRequest } from "../../../../../src/paxos/messages.ts";

/** Drops `holdMs`, `bounds`, early values and piggybacked prepares. @returns null for a group, which that version cannot decode. */
export function heardBy040(request: AcceptorRequest): AcceptorRequest | null {
  if ("address" in request && hasEarlyValue(stepsIn(request))) {
    const { namespace, region } = request.address;
    return { type: "founding", namespace, region, body: { type: "identify" } };
  }
  if (request.type === "group") return null;
  if (request.type === "founding") {
    const { type, namespace, region, body } = request;
    return { type, namespace, region, body };
  }
  if (request.type === "protocol") return { type: "protocol", address: request.address, body: request.body };
  if (request.type !== "change" || request.body.type !== "list") return request;
  return { ...request, body: { type: "list", set: request.body.set, after: request.body.after } };
}

/** Announces no groups, and adds no vote to a refusal. */
export function saidBy040(reply: AcceptorReply): AcceptorReply {
  if (reply.type === "identity") return { type: "identity", identity: reply.identity, changes: true };
  if (reply.type !== "protocol" || reply.body.type !== "outranked") return reply;
  const { type, promised, floor, highest } = reply.body;
  return { ...reply, body: { type, promised, floor, highest } };
}
