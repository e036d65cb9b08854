/**
 * The lane of proposals: the queue in which the proposals of concurrent requests wait to be sent as one group (SPEC P6).
 * One of those requests sends the group, and stays alive for the others.
 *
 * A decision has at most one proposal in progress in a lane. A later proposal for the same decision is not sent. It
 * waits for the first one's result, because two ballots for one decision would only interrupt each other.
 */
import type { Subject } from "../../../../src/paxos/messages.ts";
import { limits } from "../../../../src/support/limits.ts";
import { memoryPart, type RequestContext } from "../../../context.ts";
import { actingAs } from "../../../http/permissions/permit.ts";
import { system } from "../../../http/permissions/principal.ts";
import { ByNamespace, type KnownSet } from "../../../isolate/memory.ts";
import { Lane, type Entry, type SendGroup } from "../../../isolate/lane.ts";
import type { Learned } from "./agenda.ts";
import { proposeGroup } from "./decide.ts";
import type { EncodedProposal } from "./proposal.ts";

/** A proposal's place in a lane. It gets the chosen value or a failure as its result. */
export type LaneEntry = Entry<EncodedProposal, Learned | Error>;

const sendGroup: SendGroup<EncodedProposal, Learned | Error> = (context, proposals, until, settle) => {
  // Each proposal has passed its own permission check. The sender's token must not decide the fate of the others.
  const systemContext = actingAs(context, system);
  context.afterwards(proposeGroup(systemContext, proposals, until, settle));
};

export class ProposalLane extends Lane<EncodedProposal, Learned | Error> {
  /** For each decision, the entry that has no result yet. */
  readonly #inProgress = new Map<Subject, LaneEntry>();

  constructor() {
    super(limits.decisions.laneDecisions, sendGroup);
  }

  /** @returns the entry to wait for: a new one, or that of an earlier proposal for the same decision. */
  join(context: RequestContext, proposal: EncodedProposal, until: number): LaneEntry {
    const { subject, value } = proposal;
    const earlier = this.#inProgress.get(subject);
    if (earlier !== undefined && !isAbandoned(earlier, context.now())) return earlier;

    const entry = this.add(context, proposal, value.length, until);
    // `add` sends a full group at once, so the entry can already have failed.
    if (entry.result === null) this.#inProgress.set(subject, entry);
    entry.wakes.push(() => this.#forgetIfFinished(entry));
    return entry;
  }

  #forgetIfFinished(entry: LaneEntry): void {
    const { subject } = entry.item;
    const isCurrent = this.#inProgress.get(subject) === entry;
    if (isCurrent && entry.result !== null) this.#inProgress.delete(subject);
  }
}

/** An entry that was sent and has outlasted its deadline may never get a result, because its sender may be cancelled. */
function isAbandoned(entry: LaneEntry, now: number): boolean {
  const wasSent = entry.sender !== null;
  return wasSent && now >= entry.until;
}

interface CurrentLane {
  readonly lane: ProposalLane;
  /** The set of acceptors for which the lane was last used. Null if the gateway knew none then. */
  readonly set: KnownSet | null;
}

const currentLanes = memoryPart(() => new ByNamespace<CurrentLane>());

/** The lane that the namespace's requests share. It is replaced when the namespace gets another set of acceptors. */
export function sharedLane(context: RequestContext, set: KnownSet | null): ProposalLane {
  const current = currentLanes(context).get(context);
  if (current !== null && current.set === set) return current.lane;

  // A new gateway's first proposals enter a lane before the set is known. That lane stays once the set is found, so
  // that a later proposal for the same decision still waits for them.
  const isFirstSet = current !== null && current.set === null;
  const lane = isFirstSet ? current.lane : new ProposalLane();
  currentLanes(context).set(context, "", { set, lane });
  return lane;
}
