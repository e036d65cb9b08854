/** Decides which requests may share a call to a replica, and in which lane (the queue in `lane.ts`) they wait. */
import type { ClientRequest, Query } from "../../../src/replica/messages.ts";
import { isCoalesced } from "../../../src/store/commands/operation-table.ts";
import { isWaitListKey, lockSpace } from "../../../src/store/shared/key-space.ts";
import { queryTable } from "../../../src/wire/query-table.ts";

/**
 * Each kind of request has its own lane, because every reply waits for the slowest request of its call. "read" is for
 * linearizable reads. "local" is for reads of stale data.
 */
export type Kind = "write" | "read" | "local";

/** Null if the request is not small: its reply may be large, or may take long. A batch has its slowest request's kind. */
export function kindOf(request: ClientRequest): Kind | null {
  if (request.type === "batch") {
    const kinds = new Set(request.requests.map(kindOf));
    return kinds.has(null) ? null : kinds.has("write") ? "write" : kinds.has("read") ? "read" : "local";
  }
  if (request.type === "write") return isCoalesced(request.operation) ? "write" : null;
  if (request.type !== "read" || !isShort(request.query)) return null;
  const { consistency } = request;
  if (consistency.type === "linearizable") return "read";
  return consistency.type === "local" && consistency.maxAgeMs === null ? "local" : null;
}

/** The kind of lane in which a request waits to share a call. Null if it must be sent alone. */
export const laneKindOf = ({ coalesces }: { readonly coalesces: boolean }, request: ClientRequest): Kind | null =>
  coalesces && request.type !== "batch" ? kindOf(request) : null;

/**
 * The name of the lane for a lookup of a service, or null for other requests. A lookup's reply may be large, so no other
 * read waits for it. Each consistency has its own lane, because a replica may have to catch up for only one of them.
 */
export function lookupLaneOf({ coalesces }: { readonly coalesces: boolean }, request: ClientRequest): string | null {
  const isLookup = request.type === "read" && request.query.type === "instances";
  return coalesces && isLookup ? JSON.stringify(request.consistency) : null;
}

/** Of all ranges, only a lock's holder and the key of an election's leader are known to be short and cheap to read. */
function isShort(query: Query): boolean {
  if (query.type !== "range") return queryTable[query.type].coalesces;
  const { limit, keysOnly, range } = query.range;
  return limit === 1 && (keysOnly ? isWaitListKey(range.key) : range.key.startsWith(lockSpace));
}
