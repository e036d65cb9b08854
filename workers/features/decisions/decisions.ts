/**
 * Proposes and looks up decisions (write-once values), with this gateway's cache in front of the acceptors. A failure
 * after the value was chosen does not change the response (SPEC U1).
 */
import { decisionSubject } from "../../../src/paxos/messages.ts";
import { assert } from "../../../src/support/assert.ts";
import { jsonOfNeed, onName } from "../../../src/tokens/needs.ts";
import { encodeProposal, type Decided, type Proposal } from "../../../src/wire/decision-value.ts";
import type { RequestContext, Wait } from "../../context.ts";
import { audit } from "../../http/permissions/audit.ts";
import { Problem } from "../../http/responses/problems.ts";
import type { KnownSet } from "../../replica-client/memory.ts";
import { findSet, rememberedSet } from "./acceptor-set/acceptors.ts";
import { confirmCache } from "./reading/confirming.ts";
import { waitedMsOf } from "../../http/bodies/large-bodies.ts";
import { decisionDeadline, inquire, inquireAll, type Learned } from "./proposing/decide.ts";
import { rememberDecision, rememberedDecision } from "./reading/decision-cache.ts";
import { noRoomIn, refreshQuota } from "./proposing/quota.ts";
import { inquireShared } from "./reading/shared-reads.ts";
import { propose } from "./proposing/sharing.ts";
import { awaitDecision } from "./reading/waiting.ts";

/** A proposal, and the id of its decision. */
export interface Proposed {
  readonly id: string;
  readonly proposal: Proposal;
}

type Results = Map<Proposed, Decided | Error>;

/** @returns the chosen value. @throws {Problem} whose outcome says if the proposal may still be chosen. */
export async function decide(context: RequestContext, id: string, proposal: Proposal): Promise<Decided> {
  const proposed = { id, proposal };
  const result = (await decideAll(context, [proposed])).get(proposed);
  assert(result !== undefined, "each proposal has a result");
  if (result instanceof Error) throw result;
  return result;
}

/**
 * @param all at most `groupDecisions` proposals. @returns for each the chosen value, or its failure.
 * @throws {Problem} only before any value was sent.
 */
export async function decideAll(
  context: RequestContext,
  all: readonly Proposed[],
): Promise<ReadonlyMap<Proposed, Decided | Error>> {
  if (all.length === 0) return new Map();
  const until = decisionDeadline(context) - waitedMsOf(context);
  // F14: without a set, the gateway knows no decision and no quota. The proposals' group then searches for the set.
  const known = rememberedSet(context) === null ? null : await findSet(context, "initialize", until);
  const results: Results = known === null ? new Map() : await answerWithoutBallot(context, known, all, until);
  const open = all.filter((one) => !results.has(one));
  const offers = open.map(({ id, proposal }) => ({ subject: decisionSubject(id), own: encodeProposal(proposal) }));
  const proposed = await propose(context, known, offers, until);
  const set = known ?? context.memory.sets.get(context);
  if (set === null) throwFailedSearch(proposed);
  else refreshQuota(context, set);
  open.forEach((one, at) => {
    const result = proposed[at];
    assert(result !== undefined, "each offer has a result");
    auditProposal(context, one.id, result);
    results.set(one, result instanceof Error ? result : remember(context, one.id, result));
  });
  return results;
}

/** Answers the proposals whose decision is cached, and all of them if the namespace has no room for new decisions. */
async function answerWithoutBallot(
  context: RequestContext,
  set: KnownSet,
  all: readonly Proposed[],
  until: number,
): Promise<Results> {
  const results: Results = new Map();
  for (const one of all) {
    const kept = rememberedDecision(context, set, one.id);
    if (kept !== null) results.set(one, kept);
  }
  if (results.size > 0 && !(await confirmCache(context, set))) results.clear();
  if (noRoomIn(context, set) === null) return results;
  // O9, O10: an earlier decision is still returned. Reading it also refreshes what `noRoomIn` knows.
  const unanswered = all.filter((one) => !results.has(one));
  const earlier = await inquireAll(context, [...new Set(unanswered.map(({ id }) => id))], until);
  for (const one of unanswered) {
    const result = earlier.get(one.id) ?? noRoomIn(context, set);
    if (result !== null) results.set(one, result instanceof Error ? result : remember(context, one.id, result));
  }
  return results;
}

/** A failed search for the set fails the whole request. No value was sent, so the audit log gets no line. */
function throwFailedSearch(results: readonly (Learned | Error)[]): void {
  const [first] = results;
  const isNotApplied = (result: Learned | Error): boolean =>
    result instanceof Problem && result.options.outcome === "not-applied";
  if (first instanceof Problem && results.every(isNotApplied)) throw first;
}

function auditProposal(context: RequestContext, id: string, result: Learned | Error): void {
  if (context.client?.isAudited !== true) return;
  const resources = [jsonOfNeed(context.namespace, onName("decisions:write", id))];
  const failure = result instanceof Problem ? (result.options.outcome ?? "not-applied") : "unknown";
  const outcome = result instanceof Error ? failure : "applied";
  audit(context, { audit: "write", operation: "propose", resources, outcome });
}

/**
 * @param wait how long to wait for a value.
 * @returns null if no value was chosen. @throws {Problem} if it is unknown whether a value was chosen.
 */
export async function lookUp(
  context: RequestContext,
  id: string,
  wait?: Wait,
): Promise<{ readonly decided: Decided; readonly wasKept: boolean } | null> {
  const until = decisionDeadline(context);
  const set = await findSet(context, "lookup", until);
  const kept = set === null ? null : rememberedDecision(context, set, id);
  if (set !== null && kept !== null && (await confirmCache(context, set))) return { decided: kept, wasKept: true };
  let learned: Learned | null = null;
  if (wait !== undefined) {
    learned = await awaitDecision(context, id, wait);
    learned ??= await inquire(context, id, decisionDeadline(context));
  } else if (set !== null) learned = await inquireShared(context, set, id, until);
  return learned === null ? null : { decided: remember(context, id, learned), wasKept: false };
}

/** Caches the decision under the set of acceptors that chose it. The gateway may know another set by now. */
function remember(context: RequestContext, id: string, { set, ...decided }: Learned): Decided {
  rememberDecision(context, set, id, decided);
  return decided;
}
