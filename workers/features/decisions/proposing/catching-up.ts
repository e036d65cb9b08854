/**
 * A decision is chosen once a majority has voted, so a region that was down may lack its value. This file gives the
 * region such values (SPEC P10). The alarm of another region's acceptor calls it (`backlog-worker.ts`).
 *
 * It acts as an ordinary proposer without a value of its own. Phase 1 finds the chosen value, and phase 2 has all
 * acceptors vote for it again. So catching up needs no further safety rule, and no leader.
 *
 * Resending the chosen vote would be cheaper. But that fails at an acceptor that has promised a higher ballot, and for
 * votes that were copied from an earlier set of acceptors.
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

  // The region is asked first. So while it is still down, a try costs only this call.
  const replies = await rounds.ask(region, subjects.map(inquiryOf));
  const answered = subjects.filter((_, at) => replies[at] !== null);
  if (answered.length === 0) return [];

  // While a backup is being restored, a ballot must wait, because the acceptors may still lack its decisions.
  await requireRestored(context, set);

  const findings = new Map<Subject, Finding>();
  const listener: Listener = { onFound: (subject, finding) => void findings.set(subject, finding) };
  const isDone = (subject: Subject): boolean => {
    const finding = findings.get(subject);
    return finding !== undefined && (finding.type === "nothing" || rounds.votes.holds(region, subject, finding.ballot));
  };

  // Reading the votes shows which decisions the region really lacks. Only those need a ballot.
  await rounds.read(answered, listener);
  const lacking = answered.filter((subject) => !isDone(subject)).map((subject) => ({ subject, own: null }));
  await rounds.runBallot(lacking, "vote-again", listener);

  // A ballot ends after a majority's votes, and this region's vote may come later.
  await rounds.waitForCalls();
  return answered.filter(isDone);
}

/**
 * Finds missed decisions that nobody has reported, by comparing one page of two regions' decisions.
 * @returns null if a region does not answer. Otherwise `subjects` has the decisions that `region` lacks, and `upTo` is
 * where the next page begins, or null after the last page.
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
