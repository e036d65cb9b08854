/** Runs the driver, the state machine that replaces a set of acceptors (`src/paxos/change`), and makes its calls. */
import { limits } from "../../../../src/support/limits.ts";
import { randomIdentity } from "../../../../src/support/random.ts";
import { pauseAfter } from "../../../../src/support/timing/back-off.ts";
import { positionOf, startCompletion, startHelping, stepDriver } from "../../../../src/paxos/change/driver.ts";
import type { DriverResult, DriverStep, Place } from "../../../../src/paxos/change/driver.ts";
import type { AbandonedPlan } from "../../../../src/paxos/change/messages.ts";
import { hasEarlyValue, stepsIn, type AcceptorReply, type AcceptorRequest } from "../../../../src/paxos/messages.ts";
import { decodeAcceptorReply, encodeAcceptorRequest } from "../../../../src/wire/acceptor-codec.ts";
import { withPlan } from "../../../adapters/port.ts";
import { listsOf } from "../../../config.ts";
import { isSpent, pause, type RequestContext } from "../../../context.ts";
import type { KnownSet } from "../../../replica-client/memory.ts";
import { tellReplicas } from "../../regions/replicas.ts";

export const placeOf = ({ config, namespace }: RequestContext): Place => ({
  cluster: config.cluster,
  namespace,
  regions: [...new Set(listsOf(config).flat())],
});

/** How long the acceptor may take to answer. */
function allowedMs(request: AcceptorRequest): number {
  // P13: an early value waits at the acceptor until its own prepare is committed, so it gets the time of two calls.
  if (hasEarlyValue(stepsIn(request))) return 2 * limits.log.callMs;
  const holdMs = request.type === "protocol" ? (request.holdMs ?? 0) : 0;
  return limits.log.callMs + holdMs;
}

/** @returns null if the acceptor did not answer in time. */
export async function callAcceptor(
  context: RequestContext,
  region: string,
  plan: string | null,
  request: AcceptorRequest,
  until: number,
): Promise<AcceptorReply | null> {
  const timeoutMs = Math.min(allowedMs(request), until - context.now());
  if (timeoutMs <= 0) return null;
  const address = withPlan(context.address(region), plan);
  const text = await context.transport.call("acceptor", address, encodeAcceptorRequest(request), timeoutMs);
  const decoded = text === null ? null : decodeAcceptorReply(text);
  return decoded?.ok === true ? decoded.body : null;
}

/**
 * Runs a driver to its end. Calls to acceptors fail after `until`, or when the request is nearly out of subrequests.
 * @param onStep sees each step before its calls are sent. If it returns false, those calls fail.
 */
export async function drive(
  context: RequestContext,
  first: DriverStep,
  until: number,
  onStep: (step: DriverStep) => boolean | void = () => true,
): Promise<DriverResult> {
  const { promise, resolve, reject } = Promise.withResolvers<DriverResult>();
  let { state } = first;
  const send = (step: DriverStep, end: number): void => {
    for (const call of step.send) {
      void callAcceptor(context, call.region, call.plan, call.request, end)
        .then((reply) => follow(stepDriver(state, call, reply)))
        .catch(reject);
    }
  };
  const follow = (step: DriverStep): void => {
    ({ state } = step);
    const end = onStep(step) === false || isSpent(context) ? -Infinity : until;
    const pauseMs = Math.min(step.pauseMs ?? 0, end - context.now());
    if (pauseMs > 0) pause(context, pauseMs).then(() => send(step, end), reject);
    else send(step, end);
    if (step.result !== null) resolve(step.result);
  };
  follow(first);
  return promise;
}

/** Where this gateway's last attempt at a set's handover ended, and how many attempts in a row ended there before. */
const lastAttempts = new WeakMap<KnownSet, { readonly position: string; readonly failures: number }>();

/** M21: delays the next attempt if this one has come no further than the last. */
function noteAttempt(context: RequestContext, set: KnownSet, position: string): void {
  const last = lastAttempts.get(set);
  const failures = last?.position === position ? last.failures + 1 : 0;
  lastAttempts.set(set, { position, failures });
  if (failures > 0)
    set.healsUntil = context.now() + pauseAfter(failures - 1, limits.log.decisionMs, limits.regions.changeRetryMaxMs);
}

/**
 * Continues copying the old acceptors' votes to `set`, in the background and with few calls. The gateway that began it
 * may have died. @param abandoned an unfinished change from `set` to newer acceptors, to complete instead (M26).
 */
export function heal(context: RequestContext, set: KnownSet, abandoned?: AbandonedPlan): void {
  if ((set.current.epoch === 0 && abandoned === undefined) || context.now() < set.healsUntil) return;
  set.healsUntil = context.now() + limits.log.decisionMs;
  let calls = 0;
  let position = "";
  // Gateways that learn of the set will call its replicas, so the replicas must know that they are members.
  if (abandoned === undefined) context.afterwards(tellReplicas(context, set.current));
  const mayCall = ({ state, send, chosen }: DriverStep): boolean => {
    position = positionOf(state);
    if (chosen !== null) context.afterwards(tellReplicas(context, chosen));
    calls += send.length;
    return calls <= limits.log.healingCalls;
  };
  const place = placeOf(context);
  const first =
    abandoned === undefined
      ? startHelping(place, set.current)
      : startCompletion(place, abandoned, randomIdentity(context.random));
  context.afterwards(drive(context, first, set.healsUntil, mayCall).then(() => noteAttempt(context, set, position)));
}
