/** Runs the driver, the state machine that replaces a set of acceptors (`src/paxos/change`). */
import { limits } from "../../../../src/support/limits.ts";
import { randomIdentity } from "../../../../src/support/random.ts";
import { pauseAfter } from "../../../../src/support/timing/back-off.ts";
import { positionOf, startCompletion, startHelping, stepDriver } from "../../../../src/paxos/change/driver.ts";
import type { DriverResult, DriverStep, Place } from "../../../../src/paxos/change/driver.ts";
import type { AbandonedPlan } from "../../../../src/paxos/change/messages.ts";
import { listsOf } from "../../../config.ts";
import { isSpent, pause, type RequestContext } from "../../../context.ts";
import type { KnownSet } from "../../../isolate/memory.ts";
import { tellReplicas } from "../../regions/replicas.ts";
import { callAcceptor } from "../call-acceptor.ts";

export const placeOf = ({ config, namespace }: RequestContext): Place => ({
  cluster: config.cluster,
  namespace,
  regions: [...new Set(listsOf(config).flat())],
});

/**
 * Runs a driver to its end. Calls to acceptors fail after `until`, or when the request is nearly out of subrequests.
 * @param onStep sees each step before its calls are sent. If it returns false, those calls fail.
 */
export async function runDriver(
  context: RequestContext,
  first: DriverStep,
  until: number,
  onStep: (step: DriverStep) => boolean | void = () => true,
): Promise<DriverResult> {
  const { promise, resolve, reject } = Promise.withResolvers<DriverResult>();
  let { state } = first;

  const sendCalls = (step: DriverStep, end: number): void => {
    for (const call of step.send) {
      void callAcceptor(context, call.region, call.plan, call.request, end)
        .then((reply) => carryOut(stepDriver(state, call, reply)))
        .catch(reject);
    }
  };

  const carryOut = (step: DriverStep): void => {
    ({ state } = step);
    const end = onStep(step) === false || isSpent(context) ? -Infinity : until;
    const pauseMs = Math.min(step.pauseMs ?? 0, end - context.now());
    if (pauseMs > 0) pause(context, pauseMs).then(() => sendCalls(step, end), reject);
    else sendCalls(step, end);
    if (step.result !== null) resolve(step.result);
  };
  carryOut(first);
  return promise;
}

/** Where this gateway's last attempt at a set's handover ended, and how many attempts in a row ended there before. */
const lastAttempts = new WeakMap<KnownSet, { readonly position: string; readonly failures: number }>();

/** Delays the next attempt if this one has come no further than the last (M21). */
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

  // Gateways that learn of the set will call its replicas, so the replicas must know that they are members.
  if (abandoned === undefined) context.afterwards(tellReplicas(context, set.current));

  let calls = 0;
  let position = "";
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
  context.afterwards(
    runDriver(context, first, set.healsUntil, mayCall).then(() => noteAttempt(context, set, position)),
  );
}
