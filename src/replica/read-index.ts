/** The `readIndex` of linearizable reads, whose barrier has run before they were sent. Pure. Upholds R20. */
import type { Slot } from "../support/brand.ts";
import type { ClientRequest } from "./messages.ts";

/** True for a linearizable read, and for a batch that has nothing else. */
export function needsOnlyBarrier(request: ClientRequest): boolean {
  if (request.type === "batch") return request.requests.every(needsOnlyBarrier);
  return request.type === "read" && request.consistency.type === "linearizable";
}

/** @returns other requests than those of `needsOnlyBarrier` as they are. */
export function withReadIndex(request: ClientRequest, readIndex: Slot): ClientRequest {
  if (!needsOnlyBarrier(request)) return request;
  const indexed = <Request>(one: Request): Request => ({ ...one, consistency: { type: "linearizable", readIndex } });
  return request.type === "batch" ? { ...request, requests: request.requests.map(indexed) } : indexed(request);
}

/** The reads of a batch all have the same index. */
export function readIndexOf(request: ClientRequest | undefined): Slot | undefined {
  if (request?.type === "batch") return readIndexOf(request.requests[0]);
  if (request?.type !== "read" || request.consistency.type !== "linearizable") return undefined;
  return request.consistency.readIndex;
}
