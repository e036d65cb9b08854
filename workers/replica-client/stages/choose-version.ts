/**
 * Stage 4 of `../stages.ts`: during an upgrade, rewrites each request into the newest form that the replicas understand
 * (SPEC L10). A replica's "semantics" is the version number of the commands that it supports. A replica that cannot
 * decode a request would reject the whole message. To get an older form of a write, its author is removed, and then its
 * operation is replaced by its `downgrade`. For 0.1.0, see also `version-0.1.ts`.
 */
import type { ClientReply, ClientRequest } from "../../../src/replica/messages.ts";
import { failed } from "../../../src/replica/replies.ts";
import { oldestSemantics, SEMANTICS } from "../../../src/store/shared/semantics.ts";
import { semanticsOf } from "../../../src/store/commands/operation-table.ts";
import { semanticsOfQuery } from "../../../src/wire/query-table.ts";
import type { RequestContext } from "../../context.ts";
import { anyRead } from "../renewing.ts";
import type { SendToOne } from "./stage.ts";
import { firstPartOf, fitsInParts, isUnchanged, sendInParts, type SendMessage, type Single } from "./version-0.1.ts";

export const chooseVersion =
  (next: SendToOne): SendToOne =>
  (context, request, until, region, wait) =>
    semanticsOfRequest(request) > oldestSemantics
      ? sendInKnownForm((message) => next(context, message, until, region, wait), context, request, until, region)
      : next(context, request, until, region, wait);

async function sendInKnownForm(
  send: SendMessage,
  context: RequestContext,
  request: ClientRequest,
  until: number,
  region: string,
): Promise<ClientReply | null> {
  const { semantics } = context.memory;
  const isBatch = request.type === "batch";
  const requests = isBatch ? request.requests : [request as Single];
  const remembered = semantics.get(context, region);
  // Asks for the version if it is unknown or seems too old, because the replica may have been upgraded meanwhile.
  // Every reply states the version, and concurrent requests share the call of this read.
  if (remembered === null || requests.some((one) => formFor(one, remembered) === null)) {
    if ((await send(anyRead)) === null) return null;
  }
  const known = semantics.get(context, region);
  if (known === null) return null;
  const replies = await sendForms({ send, region, isBatch }, requests, known);
  if (replies === null) {
    // A replica that was downgraded cannot decode the message, and fails the call at once. A timeout shows nothing.
    if (context.now() < until) semantics.delete(context, region);
    return null;
  }
  return isBatch ? { type: "batch", replies } : (replies[0] ?? null);
}

function semanticsOfRequest(request: ClientRequest): number {
  switch (request.type) {
    case "write":
      return semanticsOf(request);
    case "claim":
      return semanticsOf(request.write);
    case "read":
      return semanticsOfQuery(request.query);
    case "batch":
      return Math.max(oldestSemantics, ...request.requests.map(semanticsOfRequest));
    case "watch":
    case "status":
      return oldestSemantics;
  }
}

/** The newest form of a request that needs at most these semantics. Null if there is none. */
function formFor(request: Single, semantics: number): Single | null {
  if (semantics >= SEMANTICS || semanticsOfRequest(request) <= semantics) return request;
  if (request.type !== "write") return null;
  const { author, ...anonymous } = request;
  if (author !== undefined) return formFor(anonymous, semantics);
  if (semantics === oldestSemantics && fitsInParts(request)) return request;
  const { downgrade } = request.operation;
  return downgrade === undefined ? null : formFor({ ...request, operation: downgrade }, semantics);
}

interface Receiver {
  readonly send: SendMessage;
  readonly region: string;
  /** The requests came as a batch, and are sent as one. Otherwise there is only one request. */
  readonly isBatch: boolean;
}

/**
 * Sends the requests in forms that need at most the semantics `known`. A request without such a form fails.
 * @returns one reply for each request, or null if the replica does not answer.
 */
async function sendForms(to: Receiver, requests: readonly Single[], known: number): Promise<ClientReply[] | null> {
  const forms = requests.map((one) => formFor(one, known));
  const sent = forms.filter((one) => one !== null);
  const replies = await (known === oldestSemantics ? sendInParts(to.send, sent) : sendTogether(to, sent));
  if (replies === null) return null;
  return requests.map((one, index) => {
    const reply = forms[index] === null ? undefined : replies.shift();
    if (reply !== undefined) return reply;
    const detail = `this request needs semantics ${semanticsOfRequest(one)}: the replica in ${to.region} reports ${known}, which is an older version`;
    return failed("unknown-semantics", "not-applied", detail);
  });
}

/** Sends the requests in one message. Resends in an older form those that another, older replica does not support. */
async function sendTogether(to: Receiver, requests: readonly Single[]): Promise<ClientReply[] | null> {
  const [first] = requests;
  if (first === undefined) return [];
  const answer = await to.send(to.isBatch ? { type: "batch", requests } : first);
  if (answer === null) return null;
  const replies = !to.isBatch ? [answer] : answer.type === "batch" ? [...answer.replies] : [];
  if (replies.length !== requests.length) return null;
  // Fast path without further awaits. It matters, because every write that has an author passes here.
  if (requests.every((one, index) => isComplete(one, replies[index]))) return replies;
  const isOpen = await Promise.all(requests.map(async (one, index) => needsOlderForm(to, one, replies[index])));
  if (isOpen.includes(null)) return null;
  const open = requests.filter((_, index) => isOpen[index] === true);
  if (open.length === 0) return replies;
  const late = await sendForms(to, open, Math.max(...open.map(semanticsOfRequest)) - 1);
  if (late === null) return null;
  return replies.map((reply, index) => (isOpen[index] === true ? (late.shift() ?? reply) : reply));
}

/** Whether the reply is final. It is not if another replica is too old, or if only the first operation was applied. */
function isComplete(request: Single, reply: ClientReply | undefined): boolean {
  if (reply?.type === "failed") return reply.failure !== "unknown-semantics" || reply.outcome !== "not-applied";
  return firstPartOf(request, reply, formFor) === null;
}

/** Whether the request must be sent in an older form after this reply. Null if the replica does not answer. */
async function needsOlderForm(to: Receiver, request: Single, reply: ClientReply | undefined): Promise<boolean | null> {
  if (isComplete(request, reply) || formFor(request, semanticsOfRequest(request) - 1) === null) return false;
  const first = firstPartOf(request, reply, formFor);
  // X1: the other operations are resent only if the first one's key is unchanged. Else they could undo a newer write.
  return first === null || isUnchanged(to.send, first);
}
