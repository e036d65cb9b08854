/**
 * Chooses decisions (write-once values) by single-decree Paxos between this gateway and the acceptors (Lamport 2001,
 * section 2.2). Each attempt has a new proposer id (SPEC B2) and a round above the last refusal (P2). The protocol is
 * in `src/paxos/decision.ts`. This file sends its messages, feeds it the replies, and waits between attempts.
 */
import { slot } from "../../../src/support/brand.ts";
import { limits } from "../../../src/support/limits.ts";
import { randomIdentity } from "../../../src/support/random.ts";
import { ballot, type Ballot } from "../../../src/paxos/ballot.ts";
import { startAttempt, stepAttempt } from "../../../src/paxos/decision.ts";
import type { Attempt, AttemptResult, AttemptStep } from "../../../src/paxos/decision.ts";
import { countVote, type Tallies } from "../../../src/paxos/learner.ts";
import { majorityOf } from "../../../src/paxos/membership.ts";
import { decisionSubject, type ProtocolReply } from "../../../src/paxos/messages.ts";
import { startDecisionHandover } from "../../../src/paxos/change/driver.ts";
import { askAcceptor, doubtSet, followSet, knownSet } from "./acceptors.ts";
import { drive, placeOf } from "./driving.ts";
import { requireRestored } from "./restoring.ts";
import { decodeProposal, encodeProposal, type Decided, type Proposal } from "../../../src/wire/decision-value.ts";
import type { KnownSet } from "../../replica-client/memory.ts";
import { jsonOfNeed, onName } from "../../../src/tokens/needs.ts";
import { pauseAfter } from "../../../src/support/back-off.ts";
import { audit } from "../../http/permissions/audit.ts";
import { Copies } from "../../http/responses/outcome.ts";
import { Problem, withOutcome, withRecovery } from "../../http/responses/problems.ts";
import { pause, type RequestContext } from "../../context.ts";

/** A chosen value, and the set of acceptors that chose it. */
export interface Learned extends Decided {
  readonly set: KnownSet;
}

type Chosen = Extract<AttemptResult, { type: "chosen" }>;
type Inquired = Chosen | { readonly type: "nothing" } | { readonly type: "open" };

export const decisionDeadline = (context: RequestContext): number => context.now() + limits.log.decisionMs;

/**
 * @returns the chosen value: this proposal or an earlier one.
 * @throws {Problem} if no majority answered in time. Its outcome says if the proposal may still be chosen (SPEC U1).
 */
export async function propose(
  context: RequestContext,
  id: string,
  proposal: Proposal,
  until: number,
): Promise<Learned> {
  const resources = [jsonOfNeed(context.namespace, onName("decisions:write", id))];
  const log = (outcome: string): void => audit(context, { audit: "write", operation: "propose", resources, outcome });
  const decided = await attempts(context, id, encodeProposal(proposal), "initialize", until).catch((error: unknown) => {
    log(error instanceof Problem ? (error.options.outcome ?? "not-applied") : "unknown");
    throw error;
  });
  log("applied");
  if (decided !== null) return decided;
  throw new Error("an attempt that proposes a value ends with one");
}

/** @returns the chosen value, or null if there is none. Completes a proposal that only some acceptors accepted. */
export async function inquire(context: RequestContext, id: string, until: number): Promise<Learned | null> {
  const set = await openSet(context, "lookup", until);
  if (set === null) return null;
  const found = await votes(context, set, id, until);
  if (found.type === "chosen") return decidedBy(found, set);
  return found.type === "nothing" ? null : attempts(context, id, null, "lookup", until);
}

async function openSet(
  context: RequestContext,
  mode: "lookup" | "initialize",
  until: number,
): Promise<KnownSet | null> {
  const set = await knownSet(context, mode, until);
  if (set !== null) await requireRestored(context, set);
  return set;
}

async function attempts(
  context: RequestContext,
  id: string,
  own: string | null,
  mode: "lookup" | "initialize",
  until: number,
): Promise<Learned | null> {
  let above: Ballot | null = null;
  /** Tracks whether the proposal was sent. Once sent, it may be chosen at any later time, so a failure is `unknown`. */
  const copies = new Copies();
  for (let failures = 0; context.now() < until; failures += 1) {
    const set = await openSet(context, mode, until).catch((error: unknown) => {
      throw error instanceof Problem ? withOutcome(error, copies.outcome) : error;
    });
    if (set === null) return null;
    const { inheriting } = set;
    const fresh = randomIdentity(context.random);
    const first = startAttempt(decisionSubject(id), set.members, ballot((above?.round ?? 0) + 1, fresh, fresh), own);
    const end = await run(context, set, first, until, (value) => {
      if (value === own) copies.sent();
    });
    if (end.type === "chosen") return decidedBy(end, set);
    if (end.type === "nothing") return null;
    above = end.above ?? above;
    if (set.sealed || (set.inheriting > inheriting && (await handOver(context, set, id, until)))) continue;
    const pauseMs = pauseAfter(failures, limits.log.backOffMinMs, limits.log.backOffMaxMs);
    await pause(context, Math.min(pauseMs * (0.5 + context.random.next()), until - context.now()));
    if (end.above === null) continue;
    // The rival proposer may have finished. Check by reading the votes, which unlike a new ballot cannot interrupt it.
    const found = await votes(context, set, id, until);
    if (found.type === "chosen") return decidedBy(found, set);
  }
  doubtSet(context);
  const detail = withRecovery(`no majority of the acceptors answered within ${limits.log.decisionMs} ms`);
  throw new Problem("no-quorum", detail, { outcome: copies.outcome });
}

/** M15: has new acceptors copy this decision's votes from the old ones now. @returns whether to retry at once. */
async function handOver(context: RequestContext, set: KnownSet, id: string, until: number): Promise<boolean> {
  const result = await drive(context, startDecisionHandover(placeOf(context), set.current, decisionSubject(id)), until);
  if (result.type === "superseded") followSet(context, result.set);
  return result.type !== "stalled";
}

/** Runs one attempt. @param onValue called with each value before it is sent. */
async function run(
  context: RequestContext,
  set: KnownSet,
  first: AttemptStep,
  until: number,
  onValue: (value: string) => void,
): Promise<AttemptResult> {
  const { promise, resolve, reject } = Promise.withResolvers<AttemptResult>();
  let state: Attempt = first.state;
  let phase = 0;
  let over = false;
  const follow = (step: AttemptStep): void => {
    ({ state } = step);
    if (step.send.length > 0) phase += 1;
    const sentIn = phase;
    for (const { to, body } of step.send) {
      if (body.type === "accept") onValue(body.value);
      const call = askAcceptor(context, set, to, body, until)
        .then((reply) => answered(to, sentIn, reply))
        .catch(reject);
      // P5: the response leaves after a majority's votes, and the runtime may then cancel the remaining calls.
      if (body.type === "accept") context.afterwards(call);
    }
    if (step.result !== null) {
      over = true;
      resolve(step.result);
    }
  };
  /** Handles an acceptor's reply. A late reply or timeout from phase 1 is ignored, as it says nothing about phase 2. */
  const answered = (acceptor: string, sentIn: number, reply: ProtocolReply | null): void => {
    if (!over && sentIn === phase) follow(stepAttempt(state, acceptor, reply));
    // `sealed` means that new acceptors have replaced these, so the attempt ends without the remaining replies.
    if (!over && set.sealed)
      follow({ state, send: [], result: { type: "refused", above: null, proposed: state.proposed } });
  };
  follow(first);
  return promise;
}

/** Reads the acceptors' votes. The result `open` means that a proposal is in progress or was left incomplete. */
async function votes(context: RequestContext, set: KnownSet, id: string, until: number): Promise<Inquired> {
  const { promise, resolve, reject } = Promise.withResolvers<Inquired>();
  const { members } = set;
  let tallies: Tallies = new Map();
  let replies = 0;
  let without = 0;
  let silent = 0;
  const answered = (acceptor: string, reply: ProtocolReply | null): void => {
    if (reply?.type !== "standing") silent += 1;
    else {
      replies += 1;
      const [vote] = reply.votes;
      if (vote === undefined) without += 1;
      else {
        const counted = countVote(tallies, members, acceptor, vote);
        ({ tallies } = counted);
        if (counted.chosen !== null) resolve({ type: "chosen", ...counted.chosen });
      }
    }
    const majority = majorityOf(members.length);
    if (without >= majority) resolve({ type: "nothing" });
    if (replies + silent === members.length || set.sealed) resolve({ type: "open" });
    // A proposer that is active now gets a moment to finish before phase 1 interrupts it.
    else if (replies >= majority) void pause(context, limits.log.openSlotWaitMs).then(() => resolve({ type: "open" }));
  };
  for (const { region } of members) {
    const body = { type: "inquire", subject: decisionSubject(id), above: slot(0) } as const;
    void askAcceptor(context, set, region, body, until)
      .then((reply) => answered(region, reply))
      .catch(reject);
  }
  return promise;
}

function decidedBy({ value, ballot, acceptors }: Chosen, set: KnownSet): Learned {
  const proposal = decodeProposal(value);
  if (proposal === null) throw new Error("a chosen value that no gateway wrote");
  const { round, proposer } = ballot;
  return { proposal, ballot: { round, proposer }, acceptors: acceptors.toSorted(), set };
}
