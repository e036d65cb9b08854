/**
 * Stage 5 of `../stages.ts`: combines small requests of this isolate to the same replica into one call, because each
 * call has a fixed cost for the platform, the replica and the customer. A request that arrives during a call waits a
 * moment for others, and one of them then sends all. No request depends on another: if its answer is late, it asks the
 * next replica under the same id (SPEC X1). Requires the runtime's `handle_cross_request_promise_resolution` (default
 * since 2024-10-14), which resumes each request in its own context.
 */
import type { ClientReply, ClientRequest } from "../../../src/replica/messages.ts";
import { failed } from "../../../src/replica/replies.ts";
import { limits } from "../../../src/support/limits.ts";
import { encodeClientBody } from "../../../src/wire/client-codec.ts";
import type { RequestContext } from "../../context.ts";
import { callReplica } from "./call.ts";
import { kindOf, laneOf } from "./choose-lane.ts";
import { PendingRequest, type EncodedRequest, type Lane } from "./lane.ts";
import type { SendToOne } from "./stage.ts";

export const coalesce: SendToOne = (context, request, until, region) => {
  const timeoutMs = until - context.now();
  const kind = kindOf(context, request);
  const body = encodeClientBody(request);
  // Refused here, because a replica could not decode so large a message, and would then count as unreachable.
  if (body.length > limits.log.messageBytes - envelopeCharacters) return Promise.resolve(tooLarge(request));
  const encoded = { request, body };
  if (kind === null || body.length > limits.gateway.coalescedBytes)
    return sendAlone(context, region, encoded, timeoutMs);
  const work = joinLane(context, region, laneOf(context, region, kind), encoded, timeoutMs);
  // Keeps the call running if this client disconnects. Other requests may depend on the call, and the runtime logs a
  // warning for each answer to a cancelled request.
  context.afterwards(work);
  return work;
};

const envelopeCharacters = 1024;

function tooLarge(request: ClientRequest): ClientReply {
  const reply = failed("too-large", "not-applied", "the encoded request does not fit one message: send less at once");
  return request.type === "batch" ? { type: "batch", replies: request.requests.map(() => reply) } : reply;
}

/** True if a request failed as too large in a shared call. Alone it has the whole size limit, so it may succeed. */
const lackedRoom = (reply: ClientReply | null, coalesced: number): boolean =>
  coalesced > 1 && reply?.type === "failed" && reply.failure === "too-large";

async function sendAlone(
  context: RequestContext,
  region: string,
  encoded: EncodedRequest,
  timeoutMs: number,
): Promise<ClientReply | null> {
  const [reply = null] = await callReplica(context, region, [encoded], timeoutMs);
  return reply;
}

function joinLane(
  context: RequestContext,
  region: string,
  lane: Lane,
  encoded: EncodedRequest,
  timeoutMs: number,
): Promise<ClientReply | null> {
  const now = context.now();
  lane.pace.requestsArrived(now);
  const [first] = lane.waiting;
  // The first waiting request should have sent the call by now. If it has not, it was probably cancelled.
  const isLate = first !== undefined && now > first.since + limits.gateway.coalescingWaitMs;
  if (isLate || !lane.hasRoomFor(encoded.body) || lane.nextAt(now, 1) <= now) {
    return sendWaiting(context, region, lane, encoded, timeoutMs);
  }
  const mine = new PendingRequest(encoded, now);
  lane.add(mine);
  return waitInLane(context, region, lane, mine, timeoutMs);
}

/**
 * Waits in the lane, the queue for the next call. The first request in it sends the call. The second one checks that
 * the first was not cancelled. The others only wait. There is no timeout here: the caller decides when to give up.
 */
async function waitInLane(
  context: RequestContext,
  region: string,
  lane: Lane,
  mine: PendingRequest,
  timeoutMs: number,
): Promise<ClientReply | null> {
  for (;;) {
    // With `new Promise` instead, a busy runtime may resume this request in the context of the call's sender.
    const { promise, resolve } = Promise.withResolvers<void>();
    mine.wake = resolve;
    let cancel = (): void => undefined;
    const [first, second] = lane.waiting;
    if (first !== undefined && (first === mine || second === mine)) {
      const now = context.now();
      const latest = first.since + limits.gateway.coalescingWaitMs;
      const pauseMs = (first === mine ? Math.min(lane.nextAt(now, 0), latest) : latest + 1) - now;
      const onTimer = (): void => {
        lane.pace.timerFired(context.now() - now - pauseMs);
        resolve();
      };
      if (pauseMs > 0) cancel = context.after(pauseMs, onTimer);
      else void sendWaiting(context, region, lane, null, timeoutMs);
    }
    await promise;
    cancel();
    if (mine.answer === null) continue;
    const { reply, coalesced } = mine.answer;
    return lackedRoom(reply, coalesced) ? sendAlone(context, region, mine, timeoutMs) : reply;
  }
}

/** Sends all waiting requests in one call. @param own the caller's request, unless it waits too. @returns its answer. */
async function sendWaiting(
  context: RequestContext,
  region: string,
  lane: Lane,
  own: EncodedRequest | null,
  timeoutMs: number,
): Promise<ClientReply | null> {
  const waiting = lane.take();
  const requests: readonly EncodedRequest[] = own === null ? waiting : [...waiting, own];
  const coalesced = requests.length;
  const ended = lane.begin(context.now(), timeoutMs, coalesced);
  const replies = await callReplica(context, region, requests, timeoutMs);
  waiting.forEach((pending, at) => pending.settle({ reply: replies[at] ?? null, coalesced }));
  ended(context.now());
  if (own === null) return null;
  const reply = replies.at(-1) ?? null;
  return lackedRoom(reply, requests.length) ? sendAlone(context, region, own, timeoutMs) : reply;
}
