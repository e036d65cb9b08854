/**
 * Fast decoders for the most frequent messages of acceptors: `accept` and `inquire` for the log, and their usual
 * replies. All other forms give null, and `acceptor-codec.ts` decodes them by its schema. Upholds W1.
 */
import { slot } from "../support/brand.ts";
import { isCount, isList, isTuple, isWhole } from "../support/json/json-shape.ts";
import { ballot, type Ballot } from "../paxos/ballot.ts";
import { LOG } from "../paxos/messages.ts";
import type { AcceptorReply, AcceptorRequest, ProtocolReply, ProtocolRequest } from "../paxos/messages.ts";
import { isName, isRegion, lastSlot } from "./envelope.ts";
import { fieldsOf } from "./fast-path.ts";

const isSlot = (value: unknown): value is number => isWhole(value, 0, lastSlot);

function ballotIn(value: unknown): Ballot | null {
  if (!isTuple(value, 3)) return null;
  const [round, proposer, incarnation] = value;
  return isCount(round) && round > 0 && isName(proposer) && isName(incarnation)
    ? ballot(round, proposer, incarnation)
    : null;
}

export function decodeFastAcceptorRequest(value: unknown): AcceptorRequest | null {
  const request = fieldsOf(value, 3);
  const address = request?.["type"] === "protocol" ? fieldsOf(request["address"], 5) : null;
  const body = requestBodyIn(request?.["body"]);
  if (address === null || body === null) return null;
  const { namespace, region, set, incarnation, seen } = address;
  if (!isName(namespace) || !isRegion(region) || !isName(set) || !isName(incarnation) || !isCount(seen)) return null;
  return { type: "protocol", address: { namespace, region, set, incarnation, seen }, body };
}

function requestBodyIn(body: unknown): ProtocolRequest | null {
  const fields = fieldsOf(body, 3) ?? fieldsOf(body, 7);
  if (fields?.["subject"] !== LOG) return null;
  const { type, above, slot: at, value, stamp, floor } = fields;
  if (type === "inquire")
    return isSlot(above) && fieldsOf(body, 3) !== null ? { type, subject: LOG, above: slot(above) } : null;
  const under = type === "accept" ? ballotIn(fields["ballot"]) : null;
  if (under === null || !isSlot(at) || typeof value !== "string" || !isCount(stamp) || !isSlot(floor)) return null;
  return { type: "accept", subject: LOG, ballot: under, slot: slot(at), value, stamp, floor: slot(floor) };
}

export function decodeFastAcceptorReply(value: unknown): AcceptorReply | null {
  const reply = fieldsOf(value, 3);
  if (reply?.["type"] !== "protocol") return null;
  const { counter } = reply;
  const body = acceptedIn(reply["body"]) ?? standingIn(reply["body"]);
  return body === null || !isCount(counter) ? null : { type: "protocol", counter, body };
}

function acceptedIn(body: unknown): ProtocolReply | null {
  const fields = fieldsOf(body, 3);
  if (fields?.["type"] !== "accepted") return null;
  const [under, at] = [ballotIn(fields["ballot"]), fields["slot"]];
  return under === null || !isSlot(at) ? null : { type: "accepted", ballot: under, slot: slot(at) };
}

/** Decodes the reply to `inquire` in its usual form: the acceptor has promised a ballot, and reports no votes. */
function standingIn(body: unknown): ProtocolReply | null {
  const fields = fieldsOf(body, 6);
  if (fields?.["type"] !== "standing") return null;
  const { votes, next, floor, highest } = fields;
  const promised = ballotIn(fields["promised"]);
  if (promised === null || !isList(votes) || votes.length > 0 || next !== null) return null;
  if (!isSlot(floor) || !isSlot(highest)) return null;
  return { type: "standing", promised, votes: [], next, floor: slot(floor), highest: slot(highest) };
}
