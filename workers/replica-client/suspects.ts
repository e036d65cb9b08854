/**
 * Lets a request wait only once for a hanging region (SPEC L38). No safety rule depends on this.
 *
 * A request with an API token uses two namespaces: first the system namespace to look up the token, and then its own.
 * If a region was late in the first, its replica in the second becomes a suspect, and is asked last. That is a guess,
 * because the late replica may only have slept. So the gateway probes a suspect before a write names it as late.
 */
import { limits } from "../../src/support/limits.ts";
import type { RequestContext } from "../context.ts";
import { replicasOf } from "./current-regions.ts";
import { replicaStatesOf } from "./memory/replica-states.ts";
import { anyRead, withoutWaiting } from "./renewing.ts";
import { firstOf } from "./stages/first-of.ts";
import { avoid, inOrder } from "./stages/replica-order.ts";
import type { SendToOne } from "./stages/stage.ts";

/** Makes suspects of the regions that were late before. @param earlier the request's context in the first namespace. */
export function avoidLateRegions(context: RequestContext, earlier: RequestContext): void {
  const earlierStates = replicaStatesOf(earlier);
  const avoided = replicasOf(earlier).filter((region) => earlierStates.isAvoided(region, earlier.now()));

  for (const region of avoided) {
    const states = replicaStatesOf(context);
    const lateSince = earlierStates.lateSince(region);

    // A replica is also avoided after a failed call. Only a late answer suggests that its whole region hangs.
    const wasLate = lateSince > -Infinity;
    if (!wasLate) continue;

    const hasSpokenSince = states.heardAt(region) >= lateSince;
    if (hasSpokenSince) continue;

    avoid(context, region);
    states.suspect(region);
  }
}

export function nearestSuspect(context: RequestContext): string | undefined {
  return replicaStatesOf(context).nearestSuspect(replicasOf(context), context.now());
}

/**
 * Sends the same cheap read to the suspect and to the next replica. The suspect counts as late only if it answers
 * clearly later. A guess is not enough, because a write that names the leader as late makes another replica take over
 * (L33).
 */
export async function probeSuspect(send: SendToOne, context: RequestContext, suspect: string): Promise<void> {
  const until = context.now() + limits.gateway.localHedgeMs;
  // A suspect is asked last, so the first in the order is the replica that would get the write.
  const [next = suspect] = inOrder(context, null);
  const suspectRead = send(withoutWaiting(context), anyRead, until, suspect);
  const nextRead = send(withoutWaiting(context), anyRead, until, next);

  // After the first of the two answers, the suspect gets a short margin for its own.
  await firstOf(context, [suspectRead, nextRead], () => until, until);
  const marginEndsAt = context.now() + limits.log.silenceMarginMs;
  await firstOf(context, [suspectRead], () => marginEndsAt, until);

  // The replies are not needed here. `stages/call.ts` reports each as `heard`, which ends the suspicion. A replica
  // that is still a suspect now becomes late, and the following write names it.
  replicaStatesOf(context).probeEnded(suspect, context.now());
}
