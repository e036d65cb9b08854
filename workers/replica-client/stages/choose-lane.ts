/** Decides which requests may share a call to a replica, and in which lane (the queue in `lane.ts`) they wait. */
import type { ClientRequest, Query } from "../../../src/replica/messages.ts";
import { isCoalesced } from "../../../src/store/commands/operation-table.ts";
import { isWaitListKey } from "../../../src/store/shared/key-space.ts";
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

/** Of all ranges, only the key of a lock's holder is known to be short and cheap to read. */
const isShort = (query: Query): boolean =>
  query.type === "range"
    ? query.range.limit === 1 && query.range.keysOnly && isWaitListKey(query.range.range.key)
    : queryTable[query.type].coalesces;
