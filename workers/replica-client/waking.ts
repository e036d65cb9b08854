/**
 * Starts the objects of a quiet namespace together (SPEC L37). A sleeping replica would call its acceptors only after
 * its own start, and the last leader only after theirs. No safety rule depends on this.
 *
 * `chooseReplica` calls this file after the check of permissions, so a stranger wakes nothing in the namespace.
 */
import { isWrite } from "../../src/replica/batches.ts";
import type { ClientRequest } from "../../src/replica/messages.ts";
import { limits } from "../../src/support/limits.ts";
import { systemNamespace } from "../../src/support/names/system-namespace.ts";
import { encodeAcceptorRequest } from "../../src/wire/acceptor-codec.ts";
import { withPlan } from "../adapters/port.ts";
import { memoryPart, type RequestContext } from "../context.ts";
import { isChange } from "../http/permissions/permit.ts";
import { replicasOf } from "./current-regions.ts";
import { ByNamespace } from "./memory.ts";
import { anyRead, withoutWaiting } from "./renewing.ts";
import { inOrder } from "./stages/replica-order.ts";
import type { SendToOne } from "./stages/stage.ts";

const wokenAtOf = memoryPart(() => new ByNamespace<number>());

const isLongAgo = (context: RequestContext, at: number | null | undefined): boolean =>
  context.now() - (at ?? -Infinity) > limits.gateway.quietMs;

/** True if no replica of the namespace has sent this gateway anything for `quietMs`. That holds at every new gateway. */
export const isQuiet = (context: RequestContext): boolean =>
  replicasOf(context).every((region) => isLongAgo(context, context.memory.answerTimes.get(context, region)?.heardAt));

/** Wakes what the request will need. The request itself wakes the first replica. */
export function wakeObjects(send: SendToOne, context: RequestContext, request: ClientRequest): void {
  if (context.wakesObjects !== true || !isQuiet(context)) return;
  if (!isLongAgo(context, wokenAtOf(context).get(context))) return;
  const willWrite = isWrite(request) || routeWrites(context);
  if (!willWrite && !needsAcceptors(request)) return;
  wokenAtOf(context).set(context, "", context.now());
  wakeAcceptors(context);
  if (!willWrite) return;
  // Any of the other replicas may be the last leader. The chosen batch would wake them all anyway.
  for (const region of inOrder(context, null).slice(1))
    context.afterwards(send(withoutWaiting(context), anyRead, context.now() + limits.log.callMs, region));
}

/** Many routes read before they write, such as those of locks and registrations. */
function routeWrites({ namespace, access, declared }: RequestContext): boolean {
  // The route's needs say nothing about the work that it causes in the system namespace.
  if (namespace === systemNamespace) return false;
  const needs = access?.permitted ?? declared?.() ?? [];
  return needs.some(isChange);
}

function needsAcceptors(request: ClientRequest): boolean {
  if (request.type === "batch") return request.requests.some(needsAcceptors);
  if (request.type !== "read") return true;
  const { consistency } = request;
  return consistency.type === "linearizable" || (consistency.type === "local" && consistency.maxAgeMs !== null);
}

/** An acceptor answers `identify` without a write. The replies are ignored. */
function wakeAcceptors(context: RequestContext): void {
  const { namespace } = context;
  const set = context.memory.sets.get(context)?.current;
  for (const region of set?.members.map((member) => member.region) ?? context.regions) {
    const address = withPlan(context.address(region), set?.plan ?? null);
    const message = encodeAcceptorRequest({ type: "founding", namespace, region, body: { type: "identify" } });
    context.afterwards(context.transport.call("acceptor", address, message, limits.log.callMs));
  }
}
