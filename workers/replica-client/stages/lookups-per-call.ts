/** Decides how many different lookups of services a replica gets in one call (SPEC R17). */
import type { ClientReply, ClientRequest } from "../../../src/replica/messages.ts";
import { limits } from "../../../src/support/limits.ts";
import { boundsLookups, isBatchWithLookup } from "../../../src/wire/client-codec.ts";
import type { Decoded } from "../../../src/wire/envelope.ts";
import { memoryPart, type RequestContext } from "../../context.ts";
import { ByNamespace } from "../memory.ts";

/** By region: whether the replica has announced that it limits the sum of a call's results. */
const announcementsOf = memoryPart(() => new ByNamespace<boolean>());

/**
 * A replica of 0.6.0 encodes all results before it measures them. So it gets only as many lookups as fit one message at
 * their largest: 3 of 2 MiB in 8 MiB. The rest of the message is for nodes and escaped characters.
 */
const alwaysFitting = Math.floor(limits.log.messageBytes / limits.services.lookupBytes) - 1;

export const lookupsPerCall = (context: RequestContext, region: string): number =>
  announcementsOf(context).get(context, region) === true ? limits.gateway.coalescedLookups : alwaysFitting;

/** True if a replica of 0.6.0 must refuse the call. After a rollback, the remembered announcement is out of date. */
export const needsLookupBound = (requests: readonly { readonly request: ClientRequest }[]): boolean =>
  requests.length > alwaysFitting &&
  requests.every(({ request }) => request.type === "read" && request.query.type === "instances");

/** @param reply null if the call failed. The replica may then have restarted with an older version. */
export function recordLookupBound(context: RequestContext, region: string, reply: Decoded<ClientReply> | null): void {
  if (reply?.ok !== true) announcementsOf(context).delete(context, region);
  else if (isBatchWithLookup(reply.body)) announcementsOf(context).set(context, region, boundsLookups(reply));
}
