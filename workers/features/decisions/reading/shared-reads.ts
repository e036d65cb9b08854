/**
 * Combines the concurrent reads of decisions in this isolate into groups. A read joins a group only before the group's
 * first message leaves, so it sees every value that was chosen before it began (SPEC R16).
 */
import { decisionSubject } from "../../../../src/paxos/messages.ts";
import { limits } from "../../../../src/support/limits.ts";
import type { RequestContext } from "../../../context.ts";
import { actingAs } from "../../../http/permissions/permit.ts";
import { system } from "../../../http/permissions/principal.ts";
import type { KnownSet } from "../../../replica-client/memory.ts";
import { Lane, type SendGroup } from "../../../replica-client/stages/lane.ts";
import { answerAll, inquire, noMajority, type Learned, type Question } from "../proposing/decide.ts";

/** "none" means that no value was chosen. A lane uses null for a missing result. */
type Result = Learned | Error | "none";

/** So few that the largest values fit one reply in base64. A read without a reply would start a ballot. */
const groupReads = Math.floor((0.75 * limits.decisions.groupReplyBytes) / limits.requests.decisionValueBytes);

/** The most reads that one request sends for others. */
const laneReads = 2 * groupReads;

const lanes = new WeakMap<KnownSet, Lane<string, Result>>();

const send: SendGroup<string, Result> = (context, ids, until, settle) => {
  const questions = [...Map.groupBy(ids.entries(), ([, id]) => id)].map(([id, same]): Question => ({
    subject: decisionSubject(id),
    own: null,
    answer: (result) => same.forEach(([at]) => settle(at, result ?? "none")),
  }));
  // Each read has passed its own permission check. The sender's token must not decide the fate of the others.
  while (questions.length > 0)
    context.afterwards(answerAll(actingAs(context, system), questions.splice(0, groupReads), "lookup", until));
};

/** @returns null if the decision has no value. @throws {Problem} if that is unknown. */
export async function inquireShared(
  context: RequestContext,
  set: KnownSet,
  id: string,
  until: number,
): Promise<Learned | null> {
  if (!context.coalesces) return inquire(context, id, until);
  const lane = lanes.get(set) ?? new Lane(laneReads, send);
  lanes.set(set, lane);
  const entry = lane.add(context, id, id.length, until);
  const work = lane.wait(context, [entry], until + limits.gateway.coalescingWaitMs);
  // The runtime logs a warning if another request resolves a promise of a request that has ended.
  context.afterwards(work);
  await work;
  const result = entry.result ?? noMajority(false);
  if (result instanceof Error) throw result;
  return result === "none" ? null : result;
}
