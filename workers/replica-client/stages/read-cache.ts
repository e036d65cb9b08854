/** Answers reads from the gateway's cache (`../memory/entry-cache.ts`) instead of sending them (SPEC R5). */
import type { ClientReply, ClientRequest } from "../../../src/replica/messages.ts";
import type { Instant } from "../../../src/support/brand.ts";
import { replicaName, type RequestContext } from "../../context.ts";
import { replicasOf } from "../current-regions.ts";
import type { EncodedRequest, PendingRequest } from "./lane.ts";
import type { ReplicaReply } from "./stage.ts";

/** The answer of the region's replica to a read that need not be linearizable, or null if the cache does not have it. */
export function cachedReply(
  context: RequestContext,
  region: string,
  request: ClientRequest,
  now: number,
): ReplicaReply["reply"] | null {
  if (request.type !== "read") return null;
  const { entries, counters } = context.memory;
  const reply = entries.readStale(replicaName(context, region), request, entries.now(now));
  if (reply !== null) counters.readsRemembered += 1;
  return reply;
}

/** Stores the answers of one call. @param requestedAt the cache's time before the call. */
export function cacheReplies(
  context: RequestContext,
  region: string,
  requests: readonly EncodedRequest[],
  replies: readonly ClientReply[],
  requestedAt: Instant,
): void {
  const { entries } = context.memory;
  const now = entries.now(context.now());
  const replica = replicaName(context, region);
  const [nearest = region] = replicasOf(context);
  const nearestReplica = replicaName(context, nearest);
  // Of several writes, only the newest revision matters to the cache.
  const isOnlyWrites = replies.length > 1 && requests.every(isWrite);
  const relevant: readonly ClientReply[] = isOnlyWrites ? [{ type: "batch", replies }] : replies;
  relevant.forEach((reply, at) => {
    const encoded = requests[at];
    if (encoded === undefined) return;
    entries.record(replica, encoded.request, reply, requestedAt, now);
    // The nearest replica's cache learns of a write through another region too, so the client reads no older state.
    if (region !== nearest && reply.type !== "result")
      entries.record(nearestReplica, encoded.request, reply, requestedAt, now);
  });
}

const isWrite = ({ request }: EncodedRequest): boolean => request.type === "write";

/**
 * Separates the linearizable reads that must be sent from those that the cache can probably answer. In a store without
 * recent writes, one read confirms the cached entries for all others. @param accompanied another read is sent in any case.
 */
export function partitionReads(
  context: RequestContext,
  region: string,
  reads: readonly PendingRequest[],
  accompanied: boolean,
): { readonly toSend: readonly PendingRequest[]; readonly toInfer: readonly PendingRequest[] } {
  const { entries } = context.memory;
  const now = entries.now(context.now());
  const replica = replicaName(context, region);
  const toSend: PendingRequest[] = [];
  const toInfer: PendingRequest[] = [];
  for (const read of reads) (entries.expectsHit(replica, read.request, now) ? toInfer : toSend).push(read);
  const one = accompanied || toSend.length > 0 ? undefined : toInfer.pop();
  if (one !== undefined) toSend.push(one);
  return { toSend, toInfer };
}

/**
 * @param confirming the reply to a read that was sent after `request` arrived. If it failed, so does `request`.
 * @returns the answer to this request, or "unknown" if it must be sent.
 */
export function inferredReply(
  context: RequestContext,
  region: string,
  request: ClientRequest,
  confirming: ClientReply | null,
): ClientReply | null | "unknown" {
  if (confirming?.type !== "result") return confirming;
  const { entries, counters } = context.memory;
  const reply = entries.readConfirmed(replicaName(context, region), request, confirming);
  if (reply === null) return "unknown";
  counters.readsInferred += 1;
  return reply;
}
