/**
 * Waits until a decision has a value (SPEC P9). Acceptors hold an inquiry until they have a vote. The requests of this
 * isolate that wait for one decision share those calls. Only a chosen value is shared, and never its absence.
 */
import { decisionSubject } from "../../../src/paxos/messages.ts";
import { limits } from "../../../src/support/limits.ts";
import { isWaitOver, pause, type RequestContext, type Wait } from "../../context.ts";
import { actingAs } from "../../http/permissions/permit.ts";
import { system } from "../../http/permissions/principal.ts";
import { whilePermitted } from "../../http/permissions/supervision.ts";
import { Problem } from "../../http/responses/problems.ts";
import { decidedBy, decisionDeadline, inquire, type Learned } from "./decide.ts";
import { openSet } from "./restoring.ts";
import { Rounds, type Finding } from "./rounds.ts";

/** @returns null if this gateway has learned no value in time. Only an ordinary read can show that there is none. */
export async function awaitDecision(context: RequestContext, id: string, wait: Wait): Promise<Learned | null> {
  while (!isWaitOver(context, wait)) {
    const learned = await whilePermitted(context, [], async () => shareWatch(context, id, wait.until));
    if (learned !== null) return learned;
  }
  return null;
}

async function shareWatch(context: RequestContext, id: string, until: number): Promise<Learned | null> {
  const now = context.now();
  const holdMs = Math.ceil(Math.min(limits.decisions.holdMs, until - now));
  const { decisionWatches: watches } = context.memory;
  const running = context.coalesces ? watches.get(context, id) : null;
  // A watch stays beyond its time only if the request that ran it was cancelled.
  const watch =
    running !== null && now < running.until
      ? running
      : { until: now + holdMs + limits.log.callMs, waiters: new Set<(learned: Learned | null) => void>() };
  const { promise, resolve, reject } = Promise.withResolvers<Learned | null>();
  watch.waiters.add(resolve);
  if (watch !== running) {
    watches.set(context, id, watch);
    const tell = (learned: Learned | null): void => {
      if (watches.get(context, id) === watch) watches.delete(context, id);
      for (const waiter of watch.waiters) waiter(learned);
    };
    context.afterwards(watchVotes(actingAs(context, system), id, holdMs).then(tell, reject));
  }
  const cancel = context.after(Math.min(until, watch.until) - now, () => resolve(null));
  // The runtime logs a warning if another request resolves a promise of a request that has ended.
  context.afterwards(promise);
  return promise.finally(() => {
    cancel();
    watch.waiters.delete(resolve);
  });
}

/** Takes at least `pollMs` unless it finds a value. So it polls an unused namespace, or acceptors that hold nothing. */
async function watchVotes(context: RequestContext, id: string, holdMs: number): Promise<Learned | null> {
  const nextAt = context.now() + Math.min(holdMs, limits.decisions.pollMs);
  const learned = await heldRead(context, id, holdMs).catch((error: unknown) => {
    if (error instanceof Problem) return null;
    throw error;
  });
  if (learned === null && context.now() < nextAt) await pause(context, nextAt - context.now());
  return learned;
}

async function heldRead(context: RequestContext, id: string, holdMs: number): Promise<Learned | null> {
  const set = await openSet(context, "lookup", decisionDeadline(context));
  if (set === null) return null;
  const findings: Finding[] = [];
  const rounds = new Rounds(context, set, Infinity);
  await rounds.read([decisionSubject(id)], { found: (_, finding) => void findings.push(finding) }, holdMs);
  const [finding] = findings;
  if (finding === undefined) return inquire(context, id, decisionDeadline(context));
  return finding.type === "chosen" ? { ...decidedBy(finding), set } : null;
}
