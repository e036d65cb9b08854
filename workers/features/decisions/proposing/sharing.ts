/**
 * Lets the concurrent proposals of this gateway share their calls to the acceptors (SPEC P6). Each proposal joins a lane
 * (`proposal-lane.ts`): a queue whose proposals are sent as one group, by one of the waiting requests.
 *
 * A lane has one entry for each decision. If another request is already proposing for a decision, this request waits for
 * that rival's entry instead of adding its own. Such an entry has the rival's value and the rival's deadline.
 *
 * So a proposal can fail for a reason that belongs to another request, such as that request's earlier deadline. This
 * file decides whether such a proposal is tried again, and makes each failure say if the proposal may still be chosen.
 */
import { limits } from "../../../../src/support/limits.ts";
import type { RequestContext } from "../../../context.ts";
import { Problem, withOutcome } from "../../../http/responses/problems.ts";
import type { KnownSet } from "../../../isolate/memory.ts";
import type { Learned } from "./agenda.ts";
import { noMajority } from "./decide.ts";
import { ProposalLane, sharedLane, type LaneEntry } from "./proposal-lane.ts";
import { encodeForAcceptors, type DecisionProposal, type EncodedProposal } from "./proposal.ts";

/** How far one proposal of this request has got. */
interface Progress {
  readonly proposal: DecisionProposal;
  readonly encoded: EncodedProposal;
  /** Null while the proposal needs another try. */
  result: Learned | Error | null;
  /** True once a failed try may have sent the value. The value can then be chosen at any later time. */
  mayBeChosen: boolean;
}

/** What happens to a proposal after its wait in a lane. */
type NextStep =
  /** The result is final. */
  | "finish"
  /** The proposal is tried again in a lane that only this request uses. */
  | "send-alone"
  /** The proposal is tried again, in the time that it has left. */
  | "join-again";

/**
 * @param set the namespace's acceptors. Null if the gateway knows none, in which case the group searches for them.
 * @returns for each proposal the chosen value, or a failure that says whether this proposal may still be chosen (U1).
 */
export async function propose(
  context: RequestContext,
  set: KnownSet | null,
  proposals: readonly DecisionProposal[],
  until: number,
): Promise<ReadonlyMap<DecisionProposal, Learned | Error>> {
  const all = proposals.map(startProgress);
  // `coalesces` is false for a request that must not share calls with others.
  const firstLane = context.coalesces ? sharedLane(context, set) : new ProposalLane();
  let lane = firstLane;
  let unfinished = all;

  while (unfinished.length > 0 && context.now() < until) {
    const joined = unfinished.map((progress) => ({ progress, entry: lane.join(context, progress.encoded, until) }));
    const entries = joined.map(({ entry }) => entry);

    const waiting = lane.wait(context, entries, endOfWait(entries, until));
    // Keeps this request alive during the wait. The runtime logs a warning if another request wakes one that has ended.
    context.afterwards(waiting);
    await waiting;

    const isAlone = lane !== firstLane;
    let mustSendAlone = false;
    for (const { progress, entry } of joined) {
      // An entry has no result if its sender was cancelled or is late. That sender may have sent the value.
      const result = entry.result ?? noMajority("unknown");
      if (mayHaveSent(progress.encoded, entry, result)) progress.mayBeChosen = true;

      const step = nextStep(result, entry, until, isAlone);
      if (step === "finish") progress.result = result;
      if (step === "send-alone") mustSendAlone = true;
    }

    if (mustSendAlone) lane = new ProposalLane();
    unfinished = unfinished.filter(({ result }) => result === null);
  }

  return new Map(all.map((progress) => [progress.proposal, finalResult(progress)]));
}

function startProgress(proposal: DecisionProposal): Progress {
  return { proposal, encoded: encodeForAcceptors(proposal), result: null, mayBeChosen: false };
}

/** When a request stops waiting for the request that sends its entries, because that one may have been cancelled. */
function endOfWait(entries: readonly LaneEntry[], until: number): number {
  // The request's own entries end at `until`. If it waits only for rivals, their entries may all end sooner.
  const lastEntryEndsAt = Math.max(...entries.map((entry) => entry.until));
  const deadline = Math.min(until, lastEntryEndsAt);

  // The sender works until the last deadline of its group. Proposals usually join a group for this long.
  return deadline + limits.gateway.coalescingWaitMs;
}

/** Whether a failed try may have sent this proposal's value. The entry can instead be a rival's, with another value. */
function mayHaveSent(proposal: EncodedProposal, entry: LaneEntry, result: Learned | Error): boolean {
  const isOutcomeUnknown = result instanceof Problem && result.options.outcome === "unknown";
  return isOutcomeUnknown && entry.item.value === proposal.value;
}

function nextStep(result: Learned | Error, entry: LaneEntry, until: number, isAlone: boolean): NextStep {
  // Another try would change neither a chosen value nor an unexpected error.
  if (!(result instanceof Problem)) return "finish";

  // A request may make only so many calls. The group's sender has run out of them, but this request has its own.
  if (result.code === "overloaded" && !isAlone) return "send-alone";

  // A try that had this request's deadline has used all of its time, even if the entry was a rival's.
  if (entry.until === until) return "finish";

  // The try had a rival's deadline. This proposal has only waited, and now gets its turn.
  return "join-again";
}

/** A failure gets the outcome of all tries of this proposal, in place of the outcome of the last entry. */
function finalResult({ result, mayBeChosen }: Progress): Learned | Error {
  const outcome = mayBeChosen ? "unknown" : "not-applied";
  if (result === null) return noMajority(outcome);
  return result instanceof Problem ? withOutcome(result, outcome) : result;
}
