/**
 * A read at a new gateway would wait for two barriers in a row: one for its API token, and then its own. A barrier reads
 * no data, and does not depend on the request. So the second one may run while the token is checked (SPEC R20).
 *
 * 1. `waking.ts` calls `withEarlyBarrier`. The nearest replica runs a barrier, and returns the slot that it has applied.
 * 2. The token is found, and the route checks its permissions.
 * 3. `stages/choose-replica.ts` calls `afterEarlyBarrier`. The read names that slot, and the replica serves it at once.
 */
import type { ClientRequest, ReadRequest } from "../../src/replica/messages.ts";
import { needsOnlyBarrier, withReadIndex } from "../../src/replica/read-index.ts";
import type { Slot } from "../../src/support/brand.ts";
import { limits } from "../../src/support/limits.ts";
import type { RequestContext } from "../context.ts";
import { replicaStatesOf } from "./memory/replica-states.ts";
import { AnswerWait } from "./stages/answer-wait.ts";
import type { SendToOne } from "./stages/stage.ts";

const position: ReadRequest = { type: "read", consistency: { type: "linearizable" }, query: { type: "position" } };

/** Starts a barrier at the region's replica. @returns the context in which the request may use it. */
export function withEarlyBarrier(send: SendToOne, context: RequestContext, region: string): RequestContext {
  const slot = runBarrier(send, context, region);
  context.afterwards(slot);
  return { ...context, earlyBarrier: { namespace: context.namespace, region, slot, isUsed: false } };
}

/** The sender may be a stranger. So no other replica gets a copy, and the reply does not list the namespace (Z18). */
async function runBarrier(send: SendToOne, context: RequestContext, region: string): Promise<Slot | null> {
  const own = { ...context, onInitialized: undefined };
  const sentAt = own.now();
  // The call asks for signs of life, which keep the read that waits for it from being copied.
  const wait = new AnswerWait(own, position, region);
  const reply = await send(own, position, sentAt + limits.gateway.gatewayMs, region, wait);
  if (reply?.type !== "result" || reply.result.type !== "position") return null;

  // Later reads will take as long as this barrier, and not as long as the read that uses it.
  replicaStatesOf(own).measured(region, "read", own.now(), own.now() - sentAt, Infinity);
  return reply.result.slot;
}

/**
 * Only a request's first message to its namespace may use the barrier. A later one, as in a long poll, must see what has
 * happened meanwhile.
 * @returns how to send `request` to a replica. Its copies for other regions do not wait for the barrier.
 */
export function afterEarlyBarrier(send: SendToOne, context: RequestContext, request: ClientRequest): SendToOne {
  const barrier = context.earlyBarrier;
  if (barrier?.namespace !== context.namespace || barrier.isUsed) return send;
  barrier.isUsed = true;
  if (!needsOnlyBarrier(request)) return send;

  return async (sender, sent, until, region, wait) => {
    // Another replica may have the same slot in a log that was lost (M17), or old readings of the clocks (E17).
    const readIndex = region === barrier.region ? await barrier.slot : null;
    if (readIndex === null) return sender.now() < until ? send(sender, sent, until, region, wait) : null;

    wait?.markUnusual();
    // The read travels alone, because the barrier may be older than the other requests of a shared call (R16).
    const alone = { ...sender, coalesces: false };
    return send(alone, withReadIndex(sent, readIndex), until, region, wait);
  };
}
