/**
 * Combines the concurrent proposals of this isolate into groups (SPEC P6). One of the requests runs the group, and
 * stays alive for the others. A decision has one proposal in progress, and its rivals wait for that result.
 */
import type { Subject } from "../../../../src/paxos/messages.ts";
import { limits } from "../../../../src/support/limits.ts";
import { memoryPart, type RequestContext } from "../../../context.ts";
import { actingAs } from "../../../http/permissions/permit.ts";
import { system } from "../../../http/permissions/principal.ts";
import { Problem, withOutcome } from "../../../http/responses/problems.ts";
import { ByNamespace, type KnownSet } from "../../../replica-client/memory.ts";
import { Lane, type Entry } from "../../../replica-client/stages/lane.ts";
import { answerAll, noMajority, type Learned, type Question } from "./decide.ts";

/** A decision, and the encoded proposal for it. */
export interface Offer {
  readonly subject: Subject;
  readonly own: string;
}

type Proposal = Entry<Offer, Learned | Error>;

class ProposalLane extends Lane<Offer, Learned | Error> {
  /** The proposal that is in progress for each decision. */
  readonly #proposals = new Map<Subject, Proposal>();

  constructor() {
    super(limits.decisions.groupDecisions, (context, offers, until, settle) => {
      const questionOf = ({ subject, own }: Offer, at: number): Question => ({
        subject,
        own,
        answer: (result) => settle(at, result ?? new Error("an attempt that proposes a value ends with one")),
      });
      // Each proposal has passed its own permission check. The sender's token must not decide the fate of the others.
      context.afterwards(answerAll(actingAs(context, system), offers.map(questionOf), "initialize", until));
    });
  }

  /** @returns the offer's own proposal, or that of the rival which came first. */
  join(context: RequestContext, offer: Offer, until: number): Proposal {
    const { subject, own } = offer;
    const rival = this.#proposals.get(subject);
    // A proposal stays beyond its time only if the request that ran it was cancelled.
    if (rival !== undefined && (context.now() < rival.until || rival.sender === null)) return rival;
    const proposal = this.add(context, offer, own.length, until);
    if (proposal.result === null) this.#proposals.set(subject, proposal);
    proposal.wakes.push(() => {
      if (proposal.result !== null && this.#proposals.get(subject) === proposal) this.#proposals.delete(subject);
    });
    return proposal;
  }
}

/** Each namespace's lane, and the set for which it was last used. */
const lanesOf = memoryPart(() => new ByNamespace<{ readonly set: KnownSet | null; readonly lane: ProposalLane }>());

/** Each set gets a new lane, except the first: that takes over the lane whose proposals have searched for it. */
function chooseLane(context: RequestContext, set: KnownSet | null): ProposalLane {
  const last = lanesOf(context).get(context);
  if (last !== null && last.set === set) return last.lane;
  const lane = last !== null && last.set === null ? last.lane : new ProposalLane();
  lanesOf(context).set(context, "", { set, lane });
  return lane;
}

/**
 * @param set null if the gateway knows none. The group then searches for it.
 * @returns for each offer the chosen value, or a failure whose outcome is true of that offer (U1).
 */
export async function propose(
  context: RequestContext,
  set: KnownSet | null,
  offers: readonly Offer[],
  until: number,
): Promise<readonly (Learned | Error)[]> {
  const firstLane = context.coalesces ? chooseLane(context, set) : new ProposalLane();
  let ownLane: ProposalLane | undefined;
  const results = new Map<Offer, Learned | Error>();
  const inDoubt = new Set<Offer>();
  for (let open = offers; open.length > 0 && context.now() < until; open = open.filter((one) => !results.has(one))) {
    const lane = ownLane ?? firstLane;
    const entries = open.map((offer) => lane.join(context, offer, until));
    // A group has the deadline of its latest proposal, which may have joined a moment after these entries.
    const endsAt = Math.min(until, Math.max(...entries.map((entry) => entry.until))) + limits.gateway.coalescingWaitMs;
    const work = lane.wait(context, entries, endsAt);
    // The runtime logs a warning if another request resolves a promise of a request that has ended.
    context.afterwards(work);
    await work;
    open.forEach((offer, at) => {
      const entry = entries[at];
      const result = entry?.result ?? noMajority(true);
      if (!(result instanceof Problem)) return void results.set(offer, result);
      if (entry?.item.own === offer.own && result.options.outcome === "unknown") inDoubt.add(offer);
      // The group's sender had too few calls for this offer. So this request sends it once more, with its own calls.
      if (result.code === "overloaded" && lane === firstLane) ownLane ??= new ProposalLane();
      // An offer that has only waited for an earlier request gets its own turn in the time that it has left.
      else if (entry?.until === until) results.set(offer, result);
    });
  }
  return offers.map((offer) => {
    const result = results.get(offer) ?? noMajority(false);
    return result instanceof Problem ? withOutcome(result, inDoubt.has(offer) ? "unknown" : "not-applied") : result;
  });
}
