/**
 * Backups find namespaces in a list, to which a gateway adds them in the background (`features/tokens/namespaces.ts`).
 * A crash right after a namespace's only write would keep it out of all backups. So its first writes wait (SPEC Z18).
 */
import { limits } from "../../src/support/limits.ts";
import { pause, type RequestContext } from "../context.ts";

/** Another request may add the entry, and requests cannot share a promise. */
const pollMs = 10;

/** The namespace has just been created. Backups find `default` without the list. */
export function noteCreation(context: RequestContext): void {
  const { namespace, memory } = context;
  const { awaitedUntil } = memory.namespaces;
  if (namespace !== "default" && awaitedUntil.get(namespace) === null)
    awaitedUntil.set(namespace, context.now() + limits.tokens.listingWaitMs);
}

export function awaitsListing(context: RequestContext): boolean {
  const { namespace, memory } = context;
  const { unlisted, awaitedUntil } = memory.namespaces;
  return unlisted.has(namespace) && context.now() < (awaitedUntil.get(namespace) ?? -Infinity);
}

/** @param until the request's deadline. */
export async function untilListed(context: RequestContext, until: number): Promise<void> {
  while (awaitsListing(context) && context.now() < until) await pause(context, pollMs);
}
