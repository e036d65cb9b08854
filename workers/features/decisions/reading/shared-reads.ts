/**
 * Combines the concurrent reads of decisions in this isolate into groups. A read joins a group only before the group's
 * first message leaves, so it sees every value that was chosen before it began (SPEC R16).
 */
import { limits } from "../../../../src/support/limits.ts";
import { memoryPart, type RequestContext } from "../../../context.ts";
import { actingAs } from "../../../http/permissions/permit.ts";
import { system } from "../../../http/permissions/principal.ts";
import { ByNamespace } from "../../../isolate/memory.ts";
import { Lane, type SendGroup } from "../../../isolate/lane.ts";
import type { Learned, ReadResult } from "../proposing/agenda.ts";
import { inquire, noMajority, readGroup } from "../proposing/decide.ts";

/** "none" means that no value was chosen. A lane uses null for a missing result. */
type Result = Learned | Error | "none";

/** So few that the largest values fit one reply in base64. A read without a reply would start a ballot. */
const groupReads = Math.floor((0.75 * limits.decisions.groupReplyBytes) / limits.requests.decisionValueBytes);

/** The most reads that one request sends for others. */
const laneReads = 2 * groupReads;

const lanesOf = memoryPart(() => new ByNamespace<Lane<string, Result>>());

const send: SendGroup<string, Result> = (context, ids, until, settle) => {
  const readsById = Map.groupBy(ids.entries(), ([, id]) => id);
  const settleReads = (id: string, result: ReadResult): void => {
    for (const [at] of readsById.get(id) ?? []) settle(at, result ?? "none");
  };

  const unsent = [...readsById.keys()];
  // Each read has passed its own permission check. The sender's token must not decide the fate of the others.
  while (unsent.length > 0)
    context.afterwards(readGroup(actingAs(context, system), unsent.splice(0, groupReads), until, settleReads));
};

/** @returns null if the decision has no value. @throws {Problem} if that is unknown. */
export async function inquireShared(context: RequestContext, id: string, until: number): Promise<Learned | null> {
  if (!context.coalesces) return inquire(context, id, until);
  const lanes = lanesOf(context);
  const lane = lanes.get(context) ?? new Lane(laneReads, send);
  lanes.set(context, "", lane);
  const entry = lane.add(context, id, id.length, until);
  const work = lane.wait(context, [entry], until + limits.gateway.coalescingWaitMs);
  // The runtime logs a warning if another request resolves a promise of a request that has ended.
  context.afterwards(work);
  await work;
  const result = entry.result ?? noMajority("not-applied");
  if (result instanceof Error) throw result;
  return result === "none" ? null : result;
}
