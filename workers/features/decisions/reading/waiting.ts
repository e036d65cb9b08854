/**
 * Waits until a decision has a value (SPEC P9). Acceptors hold an inquiry until they have a vote. The requests of this
 * isolate that wait for one decision share those calls. Only a chosen value is shared, and never its absence.
 */
import { isMajority } from "../../../../src/paxos/membership.ts";
import { decisionSubject } from "../../../../src/paxos/messages.ts";
import { limits } from "../../../../src/support/limits.ts";
import { isWaitOver, memoryPart, pause, type RequestContext, type Wait } from "../../../context.ts";
import { actingAs } from "../../../http/permissions/permit.ts";
import { system } from "../../../http/permissions/principal.ts";
import { whilePermitted } from "../../../http/permissions/supervision.ts";
import { Problem } from "../../../http/responses/problems.ts";
import { refuseDeleted } from "../../namespaces/deleted.ts";
import { decidedBy, type Learned } from "../proposing/agenda.ts";
import { decisionDeadline, inquire } from "../proposing/decide.ts";
import { findOpenSet } from "../acceptor-set/restoring.ts";
import type { Finding } from "../proposing/known-votes.ts";
import { Rounds } from "../proposing/rounds.ts";
import { ByNamespace } from "../../../isolate/memory.ts";

/** `not-held`: the acceptors have no vote, and have answered without waiting for one, because they hold too many calls. */
type Watched = Learned | "not-held" | null;

/** The requests that share one wait for a decision. */
interface DecisionWatch {
  readonly until: number;
  readonly waiters: Set<(watched: Watched) => void>;
}

/** The running waits, by the decision's id. */
const watchesOf = memoryPart(() => new ByNamespace<DecisionWatch>());

/** @returns null if this gateway has learned no value in time. Only an ordinary read can show that there is none. */
export async function awaitDecision(context: RequestContext, id: string, wait: Wait): Promise<Learned | null> {
  let pollsSince = context.now();
  while (!isWaitOver(context, wait)) {
    const askedAt = context.now();
    const watched = await whilePermitted(context, [], async () => shareWatch(context, id, wait.until));
    refuseDeleted(context);
    if (watched === "not-held") {
      // The pause is not part of the shared watch, so a request that arrives meanwhile reads at once.
      const nextAt = Math.min(askedAt + (askedAt - pollsSince) / 2, wait.until);
      if (context.now() < nextAt) await whilePermitted(context, [], async () => pause(context, nextAt - context.now()));
    } else if (watched === null) pollsSince = context.now();
    else return watched;
  }
  return null;
}

async function shareWatch(context: RequestContext, id: string, until: number): Promise<Watched> {
  const now = context.now();
  const holdMs = Math.ceil(Math.min(limits.decisions.holdMs, until - now));
  const watches = watchesOf(context);
  const running = context.coalesces ? watches.get(context, id) : null;
  // A watch stays beyond its time only if the request that ran it was cancelled.
  const watch =
    running !== null && now < running.until
      ? running
      : { until: now + holdMs + limits.log.callMs, waiters: new Set<(watched: Watched) => void>() };
  const { promise, resolve, reject } = Promise.withResolvers<Watched>();
  watch.waiters.add(resolve);
  if (watch !== running) {
    watches.set(context, id, watch);
    const tell = (watched: Watched): void => {
      if (watches.get(context, id) === watch) watches.delete(context, id);
      for (const waiter of watch.waiters) waiter(watched);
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
async function watchVotes(context: RequestContext, id: string, holdMs: number): Promise<Watched> {
  const nextAt = context.now() + Math.min(holdMs, limits.decisions.pollMs);
  const watched = await heldRead(context, id, holdMs).catch((error: unknown) => {
    if (error instanceof Problem) return null;
    throw error;
  });
  const hasValue = watched !== null && watched !== "not-held";
  if (!hasValue && context.now() < nextAt) await pause(context, nextAt - context.now());
  return watched;
}

async function heldRead(context: RequestContext, id: string, holdMs: number): Promise<Watched> {
  const set = await findOpenSet(context, "lookup", decisionDeadline(context));
  if (set === null) return null;
  const findings: Finding[] = [];
  const [rounds, sentAt] = [new Rounds(context, set, Infinity), context.now()];
  await rounds.read([decisionSubject(id)], { onFound: (_, finding) => void findings.push(finding) }, holdMs);
  refuseDeleted(context);
  const [finding] = findings;
  if (finding?.type === "chosen") return { ...decidedBy(finding), set };
  // An ordinary read completes an unfinished proposal, and finds the acceptors that have replaced these.
  const needsRead = rounds.votes.hasAnyVote || set.sealed || rounds.silent.size === set.members.length;
  if (needsRead) return finding === undefined ? inquire(context, id, decisionDeadline(context)) : null;
  if (isMajority(set.members, rounds.silent)) return null;
  return context.now() - sentAt < holdMs / 2 ? "not-held" : null;
}
