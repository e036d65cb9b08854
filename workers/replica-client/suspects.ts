/**
 * Lets a request wait only once for a hanging region (SPEC L38). A region that was late in one namespace is a suspect
 * in the next. That is a guess, because the first replica may only have slept. No safety rule depends on this.
 */
import { limits } from "../../src/support/limits.ts";
import type { RequestContext } from "../context.ts";
import { replicasOf } from "./current-regions.ts";
import { anyRead, withoutWaiting } from "./renewing.ts";
import { answerTimesOf, firstOf } from "./stages/answer-wait.ts";
import { avoid, inOrder, isAvoided } from "./stages/replica-order.ts";
import type { SendToOne } from "./stages/stage.ts";

/** @param earlier the request's context in the first namespace. */
export function avoidLateRegions(context: RequestContext, earlier: RequestContext): void {
  for (const region of replicasOf(earlier).filter((one) => isAvoided(earlier, one))) {
    const times = answerTimesOf(context, region);
    if (times.heardAt >= answerTimesOf(earlier, region).missedAt) continue;
    avoid(context, region);
    times.isSuspect = true;
  }
}

export function nearestSuspect(context: RequestContext): string | undefined {
  if (context.memory.unreachable.size === 0) return undefined;
  return replicasOf(context).find((region) => isAvoided(context, region) && answerTimesOf(context, region).isSuspect);
}

/**
 * A write that names a late leader deposes it (L33), so a guess is not enough. The suspect counts as late only if it
 * answers a local read clearly later than the next replica. Any answer ends the suspicion.
 */
export async function probeSuspect(send: SendToOne, context: RequestContext, suspect: string): Promise<void> {
  const until = context.now() + limits.gateway.localHedgeMs;
  const [next = suspect] = inOrder(context, null);
  const suspectRead = send(withoutWaiting(context), anyRead, until, suspect);
  const nextRead = send(withoutWaiting(context), anyRead, until, next);
  context.afterwards(Promise.all([suspectRead, nextRead]));
  await firstOf(context, [suspectRead, nextRead], () => until, until);
  const dueAt = context.now() + limits.log.silenceMarginMs;
  await firstOf(context, [suspectRead], () => dueAt, until);
  const times = answerTimesOf(context, suspect);
  if (times.isSuspect) times.missedAt = context.now();
  times.isSuspect = false;
}
