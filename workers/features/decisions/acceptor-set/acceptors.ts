/**
 * Finds the acceptors (the Paxos voters) of a namespace. Together they are its "set", which the first write
 * initializes; a read never does (SPEC F6). When a new set replaces the old one, the gateway follows it (M3),
 * and helps it to finish copying the old set's votes.
 */
import {
  mayBeStarting,
  startInitialization,
  startUnlistedSearch,
  stepInitialization,
} from "../../../../src/paxos/initialization.ts";
import type { Initialization, InitializationResult, InitializationStep } from "../../../../src/paxos/initialization.ts";
import { firstSet, isLater, latestOf, setDigest } from "../../../../src/paxos/membership.ts";
import type { AcceptorSet } from "../../../../src/paxos/membership.ts";
import type { AcceptorReply, InitializationRequest, Identity } from "../../../../src/paxos/messages.ts";
import { describeWrongRegions, unlistedTimeoutMs, type WrongRegions } from "../../../../src/paxos/unlisted-regions.ts";
import { limits } from "../../../../src/support/limits.ts";
import type { KnownSet } from "../../../replica-client/memory.ts";
import { Problem } from "../../../http/responses/problems.ts";
import { listsOf } from "../../../config.ts";
import type { RequestContext } from "../../../context.ts";
import { callAcceptor, heal } from "./driving.ts";

/** By region: the answer to an `identify` that the caller has already sent (F14). Null if none comes in time. */
export type PendingIdentities = ReadonlyMap<string, Promise<Identity | null>>;

/**
 * The namespace's set, from memory if possible. @param mode `initialize` for writes, `lookup` for reads.
 * @param pending takes the place of a search's first calls to these regions.
 * @returns null if nothing was ever written in this namespace.
 * @throws {Problem} if the set cannot be determined.
 */
export async function findSet(
  context: RequestContext,
  mode: Initialization["mode"],
  until: number,
  pending?: PendingIdentities,
): Promise<KnownSet | null> {
  const usable = context.memory.sets.get(context);
  if (usable !== null && !usable.stale) return usable;
  const result = await (usable === null
    ? searchWithRetries(context, mode, until, pending)
    : search(context, mode, until, true));
  if (result.type === "uninitialized") return null;
  if (result.type === "unreachable" && usable !== null) return usable;
  if (result.type !== "initialized") throw refusal(result, mode);
  const set = followSet(context, result.set);
  set.stale = false;
  return set;
}

export const silentAcceptor = (region: string): Problem =>
  new Problem("no-quorum", `the acceptor in ${region} does not answer`, { outcome: "not-applied" });

/**
 * The latest set that this region or this gateway knows. Asks no other region.
 * @returns null if the region's original acceptor knows no set. @throws {Problem} if that acceptor does not answer.
 */
export async function askRegionForSet(context: RequestContext, region: string): Promise<AcceptorSet | null> {
  const identity = await askIdentity(context, region, { type: "identify" }, Infinity);
  if (identity === null) throw silentAcceptor(region);
  if (identity.type !== "moved" && identity.type !== "enrolled") return null;
  const remembered = rememberedSet(context);
  const own = identity.type === "moved" ? identity.set : firstSet(identity.members);
  return latestOf(own, remembered === null ? [] : [remembered]);
}

/**
 * F7: asks every region, because a namespace also looks unused if a majority has lost its data and the rest is silent.
 * @throws {Problem} unless every listed region answers that it has never used a set of this namespace, or if unlisted
 * regions have the namespace.
 */
export async function requireUnused(context: RequestContext): Promise<void> {
  const ofListed = Promise.all(
    context.config.regions.map(async (region) => {
      const identity = await askIdentity(context, region, { type: "identify" }, Infinity);
      const isUsed = identity?.type === "moved" || (identity?.type === "enrolled" && identity.open);
      return identity === null || isUsed ? [region] : [];
    }),
  );
  const [doubtful, wrongList] = await Promise.all([ofListed, searchUnlistedRegions(context)]);
  if (wrongList !== null) throw refusal(wrongList, "lookup");
  if (doubtful.flat().length === 0) return;
  const detail = `the namespace looks unused, but these regions did not confirm that, and may have its data: ${doubtful.flat().join(", ")}. Try again when they answer`;
  throw new Problem("no-quorum", detail, { outcome: "not-applied" });
}

/** Makes the next request look up the acceptors again. They may be gone without naming their successors (M14). */
export function doubtSet(context: RequestContext): void {
  const known = context.memory.sets.get(context);
  if (known !== null) known.stale = true;
}

export const rememberedSet = (context: RequestContext): AcceptorSet | null =>
  context.memory.sets.get(context)?.current ?? null;

/** Remembers a chosen set of acceptors, unless the gateway knows a later one. @returns the remembered set. */
export function followSet(context: RequestContext, current: AcceptorSet): KnownSet {
  const { members } = current;
  const known = context.memory.sets.get(context);
  // F5: keep the entry while the acceptors are the same. Its reply counters (`seen`) expose a rolled-back acceptor.
  if (known !== null && (setDigest(known.members) === setDigest(members) || isLater(known.current, current)))
    return known;
  if (known !== null && isLater(current, known.current)) known.sealed = true;
  const set = {
    current,
    members,
    seen: new Map(),
    full: new Set<string>(),
    lost: new Set<string>(),
    unresponsive: new Set<string>(),
    confirmedAt: new Map(),
    stale: false,
    sealed: false,
    inheriting: 0,
    healsUntil: 0,
  };
  context.memory.sets.set(context, "", set);
  context.onInitialized?.(context);
  return set;
}

/** F11: searches again after calls have timed out, because their acceptors may still be starting. */
async function searchWithRetries(
  context: RequestContext,
  mode: Initialization["mode"],
  until: number,
  pending?: PendingIdentities,
): Promise<InitializationResult> {
  const lastTryAt = Math.min(until, context.now() + limits.log.decisionMs);
  for (let isFirst = true; ; isFirst = false) {
    const startedAt = context.now();
    const result = await search(context, mode, until, false, isFirst ? pending : undefined);
    if (context.now() >= lastTryAt || !mayBeStarting(result, context.now() - startedAt)) return result;
  }
}

async function search(
  context: RequestContext,
  mode: Initialization["mode"],
  until: number,
  thorough: boolean,
  pending?: PendingIdentities,
): Promise<InitializationResult> {
  const { cluster, regions, earlierRegions, possibleRegions } = context.config;
  const first = startInitialization(mode, cluster, regions, thorough, earlierRegions, possibleRegions);
  return runSearch(context, first, until, pending);
}

/** F17: looks in the unlisted regions for a namespace that no listed region knows. @returns null if it is not there. */
export async function searchUnlistedRegions(context: RequestContext): Promise<WrongRegions | null> {
  const first = startUnlistedSearch(listsOf(context.config), context.config.possibleRegions ?? []);
  const result = await runSearch(context, first, context.now() + limits.log.statusMs);
  return result.type === "wrong-regions" ? result : null;
}

async function runSearch(
  context: RequestContext,
  first: InitializationStep,
  until: number,
  pending?: PendingIdentities,
): Promise<InitializationResult> {
  const { promise, resolve, reject } = Promise.withResolvers<InitializationResult>();
  let state: Initialization | null = null;
  let roundBeganAt = context.now();
  const follow = (step: InitializationStep, answers?: PendingIdentities): void => {
    const round = step.send.length > 0 ? step.state.round : (state?.round ?? "identify");
    const sentAt = context.now();
    // F16: a write must have time left after the silence of the unlisted regions.
    const isLimited = round === "unlisted" && first.state.mode === "initialize";
    const answerBy = isLimited ? sentAt + unlistedTimeoutMs(until - sentAt, sentAt - roundBeganAt) : until;
    if (step.send.length > 0) roundBeganAt = sentAt;
    state = step.state;
    for (const { to, body } of step.send) {
      const answer = answers?.get(to) ?? askIdentity(context, to, body, answerBy);
      void answer.then(handleAnswer(to, round)).catch(reject);
    }
    if (step.result !== null) resolve(step.result);
  };
  /** Passes an acceptor's answer to the state machine, unless the answer belongs to an earlier round. */
  const handleAnswer = (region: string, round: Initialization["round"]) => (identity: Identity | null) => {
    if (state !== null && state.round === round) follow(stepInitialization(state, region, identity));
  };
  follow(first, pending);
  return promise;
}

/** @param plan null for the region's original acceptor. @returns null if the acceptor did not answer in time. */
export async function askIdentity(
  context: RequestContext,
  region: string,
  body: InitializationRequest,
  until: number,
  plan: string | null = null,
): Promise<Identity | null> {
  const reply = await callAcceptor(
    context,
    region,
    plan,
    { type: "founding", namespace: context.namespace, region, body },
    until,
  );
  return reply?.type === "identity" ? reply.identity : null;
}

/** Updates what this gateway knows of the set after an acceptor has refused a request. */
export function noteRefusal(context: RequestContext, set: KnownSet, reply: AcceptorReply | null): void {
  if (reply?.type === "not-member" && reply.why !== "retired") set.stale = true;
  if (reply?.type === "sealed") followSet(context, reply.successor);
  if (reply?.type !== "inheriting") return;
  set.inheriting += 1;
  heal(context, set);
}

function refusal(
  result: Exclude<InitializationResult, { type: "initialized" | "uninitialized" }>,
  mode: Initialization["mode"],
): Problem {
  switch (result.type) {
    case "unreachable": {
      const detail = `these acceptors did not answer: ${result.regions.join(", ")}`;
      return mode === "initialize"
        ? new Problem("founding-incomplete", detail, { outcome: "not-applied" })
        : new Problem("no-quorum", detail, { outcome: "not-applied" });
    }
    case "wrong-regions":
      return new Problem("wrong-regions", describeWrongRegions(result));
    case "conflict":
      return new Problem(
        "founding-conflict",
        `the acceptor in ${result.region} is not the one with which the initialization began`,
      );
  }
}
