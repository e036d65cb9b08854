/**
 * Marks the requests of a lease renewal, so that the leader may delay the renewal and commit it together with other
 * writes (SPEC E10).
 */
import { byteString, utf8 } from "../../src/support/bytes.ts";
import { isWrite } from "../../src/replica/batches.ts";
import type { ClientRequest, ReadRequest } from "../../src/replica/messages.ts";
import type { RequestContext } from "../context.ts";
import { Problem } from "../http/responses/problems.ts";

/**
 * @returns the context for the reads and the write of a renewal. A renewal that may be delayed shares no call with
 * other requests, because it would delay them too.
 * @throws {Problem} if the header `Synod-Renewal` is invalid.
 */
export function renewing(context: RequestContext, headers: Headers): RequestContext {
  // The header arrives as a list if both the library and its user set it.
  const asked = headers
    .get("synod-renewal")
    ?.toLowerCase()
    .split(/\s*,\s*/);
  if (asked?.some((one) => one !== "wait" && one !== "now") === true) {
    throw new Problem("invalid-header", "the header Synod-Renewal must be wait or now");
  }
  const { renewalsWait } = context.config;
  const mayWait = asked === undefined ? renewalsWait === "all" : !asked.includes("now") && renewalsWait !== "never";
  return mayWait ? { ...context, mayWait, coalesces: false } : context;
}

/** The context for a retry at another replica. Only the first copy of a renewal may be delayed. */
export const withoutWaiting = (context: RequestContext): RequestContext =>
  context.mayWait === true ? { ...context, mayWait: false } : context;

export const isMarkedWrite = ({ mayWait }: RequestContext, request: ClientRequest): boolean =>
  mayWait === true && isWrite(request);

/** A cheap read, which a replica answers without other regions. Every reply names the leader and the replica's version. */
export const anyRead: ReadRequest = {
  type: "read",
  consistency: { type: "local", maxAgeMs: null },
  query: { type: "get", key: byteString(utf8("none")) },
};
