/** The `max-age` of a `local` read: how old a state the read accepts. Pure. Upholds R18. */
import { limits } from "../../support/limits.ts";
import type { ClientRequest } from "../messages.ts";
import type { OverQuota } from "../writes/quota.ts";

/** Null unless the request is a `local` read with a `max-age`. */
export const maxAgeOf = (request: ClientRequest | OverQuota): number | null =>
  request.type === "read" && request.consistency.type === "local" ? request.consistency.maxAgeMs : null;

/**
 * Makes each `max-age` in the request hold by the gateway's clock too. By a replica's clock that stands still, a state
 * would stay young for ever.
 * @param leadMs by how much the gateway's clock was ahead of this replica's when it sent the request.
 */
export function byBothClocks(request: ClientRequest, leadMs: number): ClientRequest {
  const excessMs = leadMs - limits.store.staleClockMs;
  if (excessMs <= 0) return request;

  const shortened = <Request extends ClientRequest>(one: Request): Request => {
    const maxAgeMs = maxAgeOf(one);
    // The result may be negative. It must not stop at 0, which is the age of every state while the clock stands still.
    return maxAgeMs === null ? one : { ...one, consistency: { type: "local", maxAgeMs: maxAgeMs - excessMs } };
  };
  return request.type === "batch" ? { ...request, requests: request.requests.map(shortened) } : shortened(request);
}
