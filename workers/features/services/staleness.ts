/** Detects stale service lookups. Without a majority, one replica keeps answering local lookups from old data. */
import { limits } from "../../../src/support/limits.ts";
import type { Consistency } from "../../../src/replica/messages.ts";
import { Problem } from "../../http/responses/problems.ts";
import { read, type Read } from "../../replica-client/reads.ts";
import { memoryPart, type RequestContext } from "../../context.ts";
import { ByNamespace } from "../../isolate/memory.ts";

/** Whether a lookup's result is stale. Only a `local` read can be. An unknown age counts as stale. */
export const isStale = (consistency: Consistency, { headers }: Pick<Read<"services">, "headers">): boolean =>
  consistency.type === "local" && !(Number(headers["synod-age"] ?? "unknown") <= limits.services.lookupStaleMs);

/** Turns `too-stale` from a write's internal read into its cause, `no-quorum`. The client asked for no maximum age. */
export const asFailureOfWrite = (error: unknown): unknown =>
  error instanceof Problem && error.code === "too-stale"
    ? new Problem("no-quorum", error.message, error.options)
    : error;

/** Until when the lookups of a namespace start no further confirmation. */
const confirmingOf = memoryPart(() => new ByNamespace<number>());

/**
 * Asks the nearest replica, in the background, to confirm that its state is current. A replica that was idle does not
 * know the age of its state, so its next answer would be marked as stale, too.
 */
export function confirmSoon(context: RequestContext): void {
  const confirming = confirmingOf(context);
  const now = context.now();
  if ((confirming.get(context) ?? 0) > now) return;
  confirming.set(context, "", now + limits.services.lookupMaxAgeSeconds * 1000);
  const consistency = { type: "local", maxAgeMs: limits.services.lookupStaleMs } as const;
  context.afterwards(
    read(context, consistency, { type: "services", after: null, limit: 1 }, "services").catch(() => undefined),
  );
}
