/** Reads all decisions (write-once values) of a namespace for a backup, and writes them in a restore (SPEC M18, Y8). */
import { limits } from "../../../src/support/limits.ts";
import type { Ballot } from "../../../src/paxos/ballot.ts";
import type { ChangeReply, ChangeRequest, DecisionsPage } from "../../../src/paxos/change/messages.ts";
import { fitting, mergeDecisions, settledValue } from "../../../src/paxos/change/pages.ts";
import { isLater, majorityOf, setDigest, type AcceptorSet } from "../../../src/paxos/membership.ts";
import { decisionSubject, type AcceptorReply, type Subject } from "../../../src/paxos/messages.ts";
import { encodeProposal } from "../../../src/wire/decision-value.ts";
import { pauseAfter } from "../../../src/support/back-off.ts";
import { pause, type RequestContext } from "../../context.ts";
import { Problem, withRecovery } from "../../http/responses/problems.ts";
import type { KnownSet } from "../../replica-client/memory.ts";
import { doubtSet, knownSet, noteRefusal, requireUnused, setKnownIn, silentAcceptor } from "./acceptors.ts";
import { decisionDeadline, inquire } from "./decide.ts";
import { callAcceptor } from "./driving.ts";

/** `value` is the text that acceptors store (`src/wire/decision-value.ts`). */
export interface StoredDecision {
  readonly id: string;
  readonly value: string;
  /** Present if the value is only one acceptor's vote, and not known to be chosen: the ballot of that vote. */
  readonly ballot?: Ballot;
}

/** Which acceptors' replies a request waits for. The request succeeds with a majority in both cases. */
type WaitFor = "majority" | "all";

const idOf = (subject: Subject): string => subject.slice(decisionSubject("").length);

export interface DecisionPage {
  /** May be empty before the last page. */
  readonly decisions: readonly StoredDecision[];
  readonly next: string | null;
}

const pagesIn = (replies: readonly (ChangeReply | null)[]): readonly DecisionsPage[] =>
  replies.flatMap((reply) => (reply?.type === "page" && reply.page.kind === "decisions" ? [reply.page] : []));

/**
 * Y8: one page of decisions. It has every value that was chosen before the call, and no value that can still change.
 * Like a client's read, it completes a proposal that only some acceptors have accepted.
 * @param after the `next` of the previous page, or null for the first.
 * @throws {Problem} without a majority.
 */
export async function decisionPage(context: RequestContext, after: string | null): Promise<DecisionPage> {
  const quick = await listDecisions(context, after, "majority");
  // The page is cut short if this majority leaves many values unconfirmed. The slower acceptors may confirm them.
  const { rows, next } = quick.isCut ? await listDecisions(context, after, "all") : quick;
  const until = decisionDeadline(context);
  const found = await Promise.all(
    rows.map(async ({ id, value }) => {
      if (value !== null) return [{ id, value }];
      const learned = await inquire(context, id, until);
      return learned === null ? [] : [{ id, value: encodeProposal(learned.proposal) }];
    }),
  );
  return { decisions: found.flat(), next };
}

interface Listed {
  /** The decisions that have a vote. The value is null if the votes do not show that it is chosen. */
  readonly rows: readonly { readonly id: string; readonly value: string | null }[];
  readonly next: string | null;
  /** True if the page ends early, because more than `limits.backup.backupOpenDecisions` rows would have no value. */
  readonly isCut: boolean;
}

async function listDecisions(context: RequestContext, after: string | null, from: WaitFor): Promise<Listed> {
  const first = decisionSubject(after ?? "");
  const { replies, majority } = await askMajority(
    context,
    "lookup",
    (set) => ({ type: "list", set, after: first }),
    from,
  );
  const pages = pagesIn(replies);
  const { rows: merged, upTo } = mergeDecisions(first, pages);
  const bySubject = Map.groupBy(
    pages.flatMap((page) => page.rows),
    ({ subject }) => subject,
  );
  const rows = merged
    .filter(({ vote }) => vote !== null)
    .map(({ subject }) => ({ id: idOf(subject), value: settledValue(bySubject.get(subject) ?? [], majority) }));
  const beyond = rows.filter(({ value }) => value === null)[limits.backup.backupOpenDecisions];
  if (beyond === undefined) return { rows, next: upTo === null ? null : idOf(upTo), isCut: false };
  const taken = rows.slice(0, rows.indexOf(beyond));
  return { rows: taken, next: taken.at(-1)?.id ?? null, isCut: true };
}

/**
 * One page of the votes of one region's acceptor, each with its ballot. It needs no majority.
 * @throws {Problem} if that acceptor does not answer.
 */
export async function votePage(context: RequestContext, region: string, after: string | null): Promise<DecisionPage> {
  const ask = async (plan: string | null, body: ChangeRequest): Promise<AcceptorReply> => {
    const request = { type: "change", namespace: context.namespace, region, body } as const;
    const reply = await callAcceptor(context, region, plan, request, decisionDeadline(context));
    if (reply === null) throw silentAcceptor(region);
    return reply;
  };
  const from = decisionSubject(after ?? "");
  const votesIn = async (set: AcceptorSet): Promise<AcceptorReply> => {
    const reply = await ask(set.plan, { type: "list", set: setDigest(set.members), after: from });
    if (reply.type === "sealed" && isLater(reply.successor, set)) return votesIn(reply.successor);
    if ((reply.type === "change" && reply.body.type === "page") || set.previous === null) return reply;
    // A change of the set is unfinished, so the region's previous acceptor still has the votes.
    return ask(set.previous.plan, { type: "seal", set, part: { kind: "decisions", after: from } });
  };
  const set = await setKnownIn(context, region);
  const reply = set === null ? null : await votesIn(set);
  const body = reply?.type === "change" ? reply.body : null;
  const { rows, upTo } = mergeDecisions(from, pagesIn([body]));
  const decisions = rows.flatMap(({ subject, vote }) =>
    vote === null ? [] : [{ id: idOf(subject), value: vote.value, ballot: vote.ballot }],
  );
  return { decisions, next: upTo === null ? null : idOf(upTo) };
}

/**
 * Stores decisions of a backup at the acceptors. A decision gets its value if it has no vote, or only a lower vote that
 * was copied from an acceptor that survived the loss. Can be repeated. @throws {Problem} without a majority.
 * @returns the ids for which an acceptor has a vote for another value. That vote stays.
 */
export async function loadDecisions(
  context: RequestContext,
  stored: readonly StoredDecision[],
): Promise<readonly string[]> {
  const kept = new Set<string>();
  for (let at = 0; at < stored.length;) {
    const next = stored.slice(at, at + limits.log.messagePageRows);
    const page = next.slice(0, fitting(next.map(({ value }) => value)));
    const decisions = page.map(({ id, ...vote }) => ({ subject: decisionSubject(id), ...vote }));
    const { replies } = await askMajority(context, "initialize", (set) => ({ type: "load", set, decisions }));
    for (const subject of replies.flatMap((reply) => (reply.type === "loaded" ? reply.kept : [])))
      kept.add(idOf(subject));
    at += page.length;
  }
  return [...kept];
}

/**
 * F7: confirms a replica's report that the store is empty, before a backup or an export relies on that report.
 * @throws {Problem} unless a majority of the acceptors works, or every region confirms that the namespace is unused.
 */
export async function confirmEmpty(context: RequestContext): Promise<void> {
  // Only the fact that acceptors reply matters, so ask for a page that begins after nearly every id.
  const after = decisionSubject("\u{10FFFF}");
  await askMajority(context, "lookup", (set) => ({ type: "list", set, after }));
}

/** @returns the replies of a majority of the acceptors, or no replies if the namespace was never written (F7). */
async function askMajority(
  context: RequestContext,
  mode: "lookup" | "initialize",
  requestFor: (digest: string) => ChangeRequest,
  waitFor: WaitFor = "majority",
): Promise<{ readonly replies: readonly ChangeReply[]; readonly majority: number }> {
  const until = decisionDeadline(context);
  for (let failures = 0; context.now() < until; failures += 1) {
    const set = await knownSet(context, mode, until);
    if (set === null) return requireUnused(context).then(() => ({ replies: [], majority: 1 }));
    const replies = await askSet(context, set, requestFor(setDigest(set.members)), until, waitFor);
    if (replies !== null) return { replies, majority: majorityOf(set.members.length) };
    if (!set.sealed) await pause(context, pauseAfter(failures, limits.log.backOffMinMs, until - context.now()));
  }
  doubtSet(context);
  const detail = withRecovery(
    `no majority of the acceptors answered for their decisions within ${limits.log.decisionMs} ms`,
  );
  throw new Problem("no-quorum", detail, { outcome: mode === "lookup" ? "not-applied" : "unknown" });
}

async function askSet(
  context: RequestContext,
  set: KnownSet,
  body: ChangeRequest,
  until: number,
  waitFor: WaitFor,
): Promise<readonly ChangeReply[] | null> {
  const { promise, resolve, reject } = Promise.withResolvers<readonly ChangeReply[] | null>();
  const replies: ChangeReply[] = [];
  const hasMajority = (): boolean => replies.length >= majorityOf(set.members.length);
  const calls = set.members.map(async ({ region }) => {
    const request = { type: "change", namespace: context.namespace, region, body } as const;
    const reply = await callAcceptor(context, region, set.current.plan, request, until);
    if (reply?.type === "change" && reply.body.type !== "report") replies.push(reply.body);
    else noteRefusal(context, set, reply);
    if (waitFor === "majority" && hasMajority()) resolve([...replies]);
    else if (set.sealed) resolve(null);
  });
  const ended = Promise.all(calls).then(() => resolve(hasMajority() ? replies : null), reject);
  // P5: the response leaves after a majority's replies, and the runtime may then cancel the remaining calls.
  if (body.type === "load") context.afterwards(ended);
  return promise;
}
