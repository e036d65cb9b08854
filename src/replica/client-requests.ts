/**
 * Passes a client's request, which a gateway has sent on, to the part of the replica that answers it. That part replies
 * at once or in a later event.
 *
 * A replica's store can lag behind the log without knowing. Its "age" is the time since it was last known to be
 * current. A "barrier" makes it current: the replica asks a majority of the acceptors how far the log goes, and then
 * applies the log up to there.
 */
import { assertNever } from "../support/assert.ts";
import type { ClientReply, ClientRequest } from "./messages.ts";
import type { ReplicaParts } from "./parts.ts";
import { awaitsSnapshot, failed, regionHasLeft } from "./replies.ts";
import type { Step } from "./step.ts";
import { statusOf } from "./views.ts";

/**
 * @param handle the number under which the reply is sent.
 * @param from the gateway's region.
 * @param mayWait true if the leader may delay a lease renewal, so that several renewals share one batch (E10).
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
  // A `batch` is one message with several requests. Each of them comes through this function again, and is checked then.
  const needsData = request.type !== "status" && request.type !== "batch";
  if (needsData && succession.hasLeft) {
    // This region has left the acceptor set, yet a gateway still calls it. The region may have joined again in a change
    // that this replica has missed. So the replica asks the acceptors for a later acceptor set.
    succession.searchLater(step);
    return step.reply(handle, failed("catching-up", "not-applied", regionHasLeft));
  }
  // A replica that is far behind, and pauses before it loads another snapshot, sends its callers elsewhere (L35).
  if (needsData && parts.catchUp.isPaused(step.now))
    return step.reply(handle, failed("catching-up", "not-applied", awaitsSnapshot));

  // How long ago the store was last known to be current. Null if it never was.
  const ageMs = parts.applier.ageAt(step.now);
  switch (request.type) {
    case "write":
      return parts.admission.write(step, handle, request, from, mayWait);
    case "read": {
      // The namespace may have moved to other regions, so that this store gets no updates. If the replica cannot rule
      // that out, even a read that accepts an old state waits until the acceptors have answered (M22).
      const mayHaveMoved = succession.mayBeElsewhere(ageMs);
      readers.ask(step, handle, request, mayHaveMoved);

      // A replica that has lost its storage has an empty store and knows no acceptor set, like that of a new namespace.
      // A `local` read asks no acceptor, and would never reveal the loss. So if the store is empty, the replica
      // asks the acceptors in the background. The read does not wait for that.
      if (acceptors.set === null && acceptors.searching === null) readers.confirmIfEmpty(step);
      return;
    }
    case "watch": {
      // A watch waits for a change, and a claim for a job. A store that is old may have missed it.
      // So the replica runs a `refresh`: a barrier for which no client waits.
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

/**
 * An operator's request for the status can also carry two commands:
 * - `loadUpTo` announces a change of regions. Before it, this replica must fetch the log up to that slot.
 * - `reload` makes the replica replace its rows with a peer's snapshot.
 */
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
