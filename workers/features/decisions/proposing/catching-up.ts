/**
 * Gives a region the decisions that it has missed (SPEC P10). An acceptor's alarm calls this as an ordinary proposer
 * without a value of its own. So catching up needs no further safety rule, and no leader.
 *
 * Both phases run again. Resending the chosen vote would be cheaper, but fails at an acceptor with a higher promise,
 * and for inherited votes.
 */
import { lackingIn, mergeDecisions } from "../../../../src/paxos/change/pages.ts";
import type { Subject } from "../../../../src/paxos/messages.ts";
import type { RequestContext } from "../../../context.ts";
import type { KnownSet } from "../../../isolate/memory.ts";
import { requireRestored } from "../acceptor-set/restoring.ts";
import type { Finding } from "./known-votes.ts";
import { inquiryOf, Rounds, type Listener } from "./rounds.ts";
import { pageOf } from "../acceptor-set/transfer.ts";

/** @returns the decisions that need nothing more: the region has the chosen value, or none is chosen. */
export async function catchUp(
  context: RequestContext,
  set: KnownSet,
  region: string,
  subjects: readonly Subject[],
): Promise<readonly Subject[]> {
  const rounds = new Rounds(context, set, Infinity);
  // While the region is down, this is the only call.
  const replies = await rounds.ask(region, subjects.map(inquiryOf));
  const answered = subjects.filter((_, at) => replies[at] !== null);
  if (answered.length === 0) return [];
  await requireRestored(context, set);
  const findings = new Map<Subject, Finding>();
  const listener: Listener = { onFound: (subject, finding) => void findings.set(subject, finding) };
  const isDone = (subject: Subject): boolean => {
    const finding = findings.get(subject);
    return finding !== undefined && (finding.type === "nothing" || rounds.votes.holds(region, subject, finding.ballot));
  };
  await rounds.read(answered, listener);
  const lacking = answered.filter((subject) => !isDone(subject)).map((subject) => ({ subject, own: null }));
  await rounds.runBallot(lacking, "vote-again", listener);
  await rounds.waitForCalls();
  return answered.filter(isDone);
}

/**
 * Compares one page of the decisions of two regions.
 * @returns what `region` lacks, and the last decision that was compared: null at the end. Null if one does not answer.
 */
export async function comparePage(
  context: RequestContext,
  set: KnownSet,
  [region, other]: readonly [string, string],
  after: Subject,
): Promise<{ readonly subjects: readonly Subject[]; readonly upTo: Subject | null } | null> {
  const page = await pageOf(context, set, region, after);
  const otherPage = page === null ? null : await pageOf(context, set, other, after);
  if (page === null || otherPage === null) return null;
  const merged = mergeDecisions(after, [page, otherPage]);
  return { subjects: lackingIn(page, merged), upTo: merged.upTo };
}
