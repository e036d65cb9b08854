/** Decides which requests may share a call to a replica, and in which lane (the queue in `lane.ts`) they wait. */
import type { ClientRequest, Query } from "../../../src/replica/messages.ts";
import { isCoalesced } from "../../../src/store/commands/operation-table.ts";
import { isWaitListKey } from "../../../src/store/shared/key-space.ts";
import { queryTable } from "../../../src/wire/query-table.ts";
import type { RequestContext } from "../../context.ts";

/**
 * Each kind of request has its own lane, because every reply waits for the slowest request of its call. "read" is for
 * linearizable reads. "local" is for reads of stale data.
 */
export type Kind = "write" | "read" | "local";

/** The kind of lane for a request. Null if it must be sent alone, because its reply may be large or may take long. */
export function kindOf({ coalesces }: RequestContext, request: ClientRequest): Kind | null {
  if (!coalesces) return null;
  if (request.type === "write") return isCoalesced(request.operation) ? "write" : null;
  if (request.type !== "read" || !isShort(request.query)) return null;
  const { consistency } = request;
  if (consistency.type === "linearizable") return "read";
  return consistency.type === "local" && consistency.maxAgeMs === null ? "local" : null;
}

/** Of all ranges, only the key of a lock's holder is known to be short and cheap to read. */
const isShort = (query: Query): boolean =>
  query.type === "range"
    ? query.range.limit === 1 && query.range.keysOnly && isWaitListKey(query.range.range.key)
    : queryTable[query.type].coalesces;
