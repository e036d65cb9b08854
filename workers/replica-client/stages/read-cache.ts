/** Answers reads from the gateway's cache (`../memory/entry-cache.ts`) instead of sending them (SPEC R5). */
import type { ClientReply, ClientRequest } from "../../../src/replica/messages.ts";
import type { Instant } from "../../../src/support/brand.ts";
import { replicaName, type RequestContext } from "../../context.ts";
import { replicasOf } from "../current-regions.ts";
import { entryCacheOf } from "../memory/entry-cache.ts";
import type { ReplicaReply } from "./stage.ts";

/** The answer of the region's replica to a read that need not be linearizable, or null if the cache does not have it. */
export function cachedReply(
  context: RequestContext,
  region: string,
  request: ClientRequest,
  now: number,
): ReplicaReply["reply"] | null {
  if (request.type !== "read") return null;
  const entries = entryCacheOf(context);
  const reply = entries.readStale(replicaName(context, region), request, entries.now(now));
  if (reply !== null) context.memory.counters.readsRemembered += 1;
  return reply;
}

/** Stores the answers of one call. @param requestedAt the cache's time before the call. */
export function cacheReplies(
  context: RequestContext,
  region: string,
  requests: readonly { readonly request: ClientRequest }[],
  replies: readonly ClientReply[],
  requestedAt: Instant,
): void {
  const entries = entryCacheOf(context);
  const now = entries.now(context.now());
  const replica = replicaName(context, region);
  const [nearest = region] = replicasOf(context);
  const nearestReplica = replicaName(context, nearest);
  // Of several writes, only the newest revision matters to the cache.
  const isOnlyWrites = replies.length > 1 && requests.every(({ request }) => request.type === "write");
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
