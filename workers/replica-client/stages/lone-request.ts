/**
 * Part of `chooseReplica`: sends a batch of one request as that request, so that it shares calls and the cache with
 * those of other clients (SPEC R9). A Worker has a new client in each request, so most of its batches are of this kind.
 */
import type { ClientRequest } from "../../../src/replica/messages.ts";
import type { RequestContext } from "../../context.ts";
import type { ReplicaReply, SendToOne } from "./stage.ts";

interface Unwrapped {
  readonly request: ClientRequest;
  /** Sends `request`, and returns the reply to the whole message. So a failure remains the result of one operation. */
  readonly send: SendToOne;
  /** Turns a cached reply to `request` into the reply to the whole message. */
  readonly asReply: (reply: ReplicaReply["reply"]) => ReplicaReply["reply"];
}

export function unwrapped({ coalesces }: RequestContext, message: ClientRequest, next: SendToOne): Unwrapped {
  const request = message.type === "batch" && message.requests.length === 1 ? message.requests[0] : undefined;
  if (request === undefined || !coalesces) return { request: message, send: next, asReply: (reply) => reply };
  const send: SendToOne = async (...call) => {
    const reply = await next(...call);
    return reply === null ? null : { type: "batch", replies: [reply] };
  };
  return { request, send, asReply: (reply) => ({ type: "batch", replies: [reply] }) };
}
