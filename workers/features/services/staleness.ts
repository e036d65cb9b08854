/**
 * A replica that cannot reach a majority still answers `local` lookups, because old addresses are better than none. The
 * client should know that they may be outdated.
 *
 * Each read states its age in `synod-age`: the time since the replica last knew that it was current. Above a limit, the
 * route marks the response as stale, and asks the replica to catch up.
 */
import { limits } from "../../../src/support/limits.ts";
import type { Consistency } from "../../../src/replica/messages.ts";
import { Problem } from "../../http/responses/problems.ts";
import { read, type Read } from "../../replica-client/reads.ts";
import { memoryPart, type RequestContext } from "../../context.ts";
import { ByNamespace } from "../../isolate/memory.ts";

/** Whether a lookup's result is stale. Only a `local` read can be. An unknown age counts as stale. */
export function isStale(consistency: Consistency, { headers }: Pick<Read<"services">, "headers">): boolean {
  if (consistency.type !== "local") return false;
  const ageMs = Number(headers["synod-age"] ?? "unknown");
  return Number.isNaN(ageMs) || ageMs > limits.services.lookupStaleMs;
}

/**
 * A write may first read with a maximum age, which fails with `too-stale` in an outage. The client has asked for no
 * such age, so it gets the cause instead: `no-quorum`.
 */
export const asFailureOfWrite = (error: unknown): unknown =>
  error instanceof Problem && error.code === "too-stale"
    ? new Problem("no-quorum", error.message, error.options)
    : error;

/** For each namespace, the earliest time at which `confirmSoon` sends another read. */
const confirmingOf = memoryPart(() => new ByNamespace<number>());

/**
 * A replica that was idle does not know the age of its state, so all its answers would be marked as stale. This sends a
 * small read with a maximum age in the background, which makes the replica check its state with a majority.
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
