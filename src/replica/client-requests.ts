/** Passes a gateway's request to the part of the replica that answers it, at once or in a later event. */
import { assertNever } from "../support/assert.ts";
import type { ClientReply, ClientRequest } from "./messages.ts";
import type { ReplicaParts } from "./parts.ts";
import { awaitsSnapshot, failed, regionHasLeft } from "./replies.ts";
import type { Step } from "./step.ts";
import { statusOf } from "./views.ts";

/**
 * @param handle the number under which the reply is sent.
 * @param from the gateway's region.
 * @param mayWait true for a renewal that may wait to share a batch with other renewals (E10).
 */
export function takeClientRequest(
  parts: ReplicaParts,
  step: Step,
  handle: number,
  request: ClientRequest,
  from: string,
  mayWait: boolean,
): void {
  const { succession, acceptors, readers, barriers } = parts;
  // Each request of a batch is checked by itself below.
  const needsData = request.type !== "status" && request.type !== "batch";
  if (needsData && succession.hasLeft) {
    succession.searchLater(step);
    return step.reply(handle, failed("catching-up", "not-applied", regionHasLeft));
  }
  if (needsData && parts.catchUp.isPaused(step.now))
    return step.reply(handle, failed("catching-up", "not-applied", awaitsSnapshot));

  const ageMs = parts.applier.ageAt(step.now);
  switch (request.type) {
    case "write":
      return parts.admission.write(step, handle, request, from, mayWait);
    case "read":
      readers.ask(step, handle, request, succession.mayBeElsewhere(ageMs));
      if (acceptors.set === null && acceptors.searching === null) readers.confirmIfEmpty(step);
      return;
    case "watch": {
      const waitsOnOldState = parts.watches.ask(step, handle, request, ageMs);
      if (waitsOnOldState) barriers.join({ type: "refresh" });
      return;
    }
    case "claim": {
      const waitsOnOldState = parts.heldClaims.hold(step, handle, request, from, ageMs);
      if (waitsOnOldState) barriers.join({ type: "refresh" });
      return;
    }
    case "batch":
      for (const [innerHandle, innerRequest] of parts.clientBatches.open(handle, request))
        takeClientRequest(parts, step, innerHandle, innerRequest, from, mayWait);
      return;
    case "status":
      return step.reply(handle, answerStatus(parts, step, request));
    default:
      return assertNever(request, "client request");
  }
}

/** An operator's request for the status can also announce a change of regions, or order a reload of the rows. */
function answerStatus(
  { region, store, leadership, succession, queue, applier }: ReplicaParts,
  step: Step,
  request: Extract<ClientRequest, { readonly type: "status" }>,
): ClientReply {
  if (request.loadUpTo !== undefined) succession.plan(step, request.loadUpTo);

  const own = { region, waiting: queue.size, halted: applier.halted, set: succession.reported };
  const status = statusOf(store, leadership, own, request.digest);

  if (request.reload === true && status.applied > 0 && !store.loading) store.beginReload("requested");
  return { type: "status", status };
}
