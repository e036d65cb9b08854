/**
 * Removes what a failed request has left behind, such as its entry in a lock's wait list, and retries while no replica
 * can be reached. Cloudflare cancels this work 30 s after the response. So the isolate remembers it, and a later
 * request of the namespace continues it. If the isolate ends first, the leftovers expire with their lease. Upholds K2.
 */
import { limits } from "../../src/support/limits.ts";
import { Problem, problemDocument } from "../http/responses/problems.ts";
import { memoryPart, pause, type RequestContext } from "../context.ts";
import { actingAs } from "../http/permissions/permit.ts";
import { system } from "../http/permissions/principal.ts";

const pauseMs = 500;
/** If a clean-up makes no attempt for this long, the request that ran it was probably cancelled. */
const abandonedMs = limits.gateway.gatewayMs + 2 * pauseMs;

/** All steps of a clean-up. It must be idempotent, and may use only the context that it is given. */
type Attempt = (context: RequestContext) => Promise<unknown>;

interface CleanUp {
  readonly namespace: string;
  readonly attempt: Attempt;
  /** The time that is left for attempts, in ms. */
  readonly leftMs: number;
  /** When its last attempt began. */
  readonly triedAt: number;
  /** Another request has taken over this clean-up, so the original one must stop. */
  isContinued: boolean;
}

/** The unfinished clean-ups of a gateway, in the order of their last attempts. */
export const cleanUpsOf = memoryPart(() => new Set<CleanUp>());

/** Repeats `attempt` until it succeeds, is refused permanently, or has taken too long. Never rejects. */
export async function cleanUp(context: RequestContext, attempt: Attempt): Promise<void> {
  return start(context, attempt, limits.gateway.insistMs);
}

/** Continues one abandoned clean-up of the namespace. Called whenever a replica has answered. */
export function resumeCleanUps(context: RequestContext): void {
  const cleanUps = cleanUpsOf(context);
  if (cleanUps.size === 0) return;
  const now = context.now();
  // Oldest first. Resuming one is enough, because its own replies call this function again.
  for (const known of cleanUps) {
    const idleMs = now - known.triedAt;
    if (idleMs < abandonedMs) return;
    if (known.namespace !== context.namespace) continue;
    cleanUps.delete(known);
    // Too late to clean up safely: the client's retry may now use the entry, and the store may have forgotten that.
    if (idleMs >= known.leftMs) continue;
    known.isContinued = true;
    return void start(context, known.attempt, known.leftMs - idleMs);
  }
}

async function start(context: RequestContext, attempt: Attempt, leftMs: number): Promise<void> {
  // Runs as `system`: the API token may have been revoked, and another token's request may continue the clean-up.
  const work = repeat(context.access === null ? context : actingAs(context, system), attempt, leftMs);
  context.afterwards(work);
  return work;
}

async function repeat(context: RequestContext, attempt: Attempt, forMs: number): Promise<void> {
  const cleanUps = cleanUpsOf(context);
  for (let leftMs = forMs; ;) {
    const began = context.now();
    const known = { namespace: context.namespace, attempt, leftMs, triedAt: began, isContinued: false };
    cleanUps.add(known);
    for (const oldest of cleanUps)
      if (cleanUps.size <= limits.gateway.rememberedObjects || !cleanUps.delete(oldest)) break;
    const mayHelp = await attempt(context).then(() => false, isRetryable);
    // The duration is capped, because a clock that is set forward or a suspended process would inflate it.
    leftMs -= pauseMs + Math.min(context.now() - began, limits.gateway.gatewayMs);
    if (!mayHelp || leftMs <= 0) return void cleanUps.delete(known);
    await pause(context, pauseMs);
    cleanUps.delete(known);
    if (known.isContinued) return;
  }
}

const isRetryable = (error: unknown): boolean => error instanceof Problem && problemDocument(error, "POST").retryable;

/** A `catch` handler for a step of a clean-up: ignores a permanent refusal, and rethrows retryable errors. */
export function ignoreRefusal(error: unknown): null {
  if (isRetryable(error)) throw error;
  return null;
}
