/**
 * Proposer: phases 1a and 2a (Lamport 2001). The log uses one slot for each batch of commands, and a decision (a single
 * value) has one slot. Pure functions that return the next state. No acceptor votes before a majority promised the
 * ballot, and a (slot, ballot) never gets two values. Upholds P1-P4. `decision.ts` may send a value one promise sooner,
 * to acceptors whose own promise completes the majority (P13).
 */
import { assert } from "../support/assert.ts";
import { nextSlot, slot, type Slot } from "../support/brand.ts";
import { outranks, sameBallot, type Ballot } from "./ballot.ts";
import { incarnationOf, isMajority, type Members } from "./membership.ts";
import type { PromiseReply, Vote } from "./messages.ts";

/** What one acceptor has promised so far, on one or several pages. */
interface AcceptorReply {
  readonly votes: readonly Vote[];
  readonly complete: boolean;
  readonly floor: Slot;
  readonly highest: Slot;
}

export interface Preparing {
  readonly phase: "preparing";
  readonly ballot: Ballot;
  /** The first open slot. This proposer has learned the chosen values of all slots below. */
  readonly from: Slot;
  readonly answers: ReadonlyMap<string, AcceptorReply>;
}

export interface Leading {
  readonly phase: "leading";
  readonly ballot: Ballot;
  /** The next unused slot. */
  readonly next: Slot;
  /** Proposed, and not yet known to be chosen: the one value that this ballot has for each of these slots. */
  readonly open: ReadonlyMap<Slot, string>;
}

export type Proposer = { readonly phase: "idle" } | Preparing | Leading;

export const idle: Proposer = Object.freeze({ phase: "idle" });

export interface Proposal {
  readonly slot: Slot;
  readonly value: string;
}

export function startPreparing(ballot: Ballot, from: Slot): Preparing {
  assert(from >= 1, "L1 the first slot is 1");
  return { phase: "preparing", ballot, from, answers: new Map() };
}

export type PromiseOutcome =
  /** Late, duplicated or for another ballot (Q2). */
  | { readonly type: "ignored" }
  | { readonly type: "waiting"; readonly state: Preparing }
  /** The acceptor has more votes. The caller asks for the next page. */
  | { readonly type: "next-page"; readonly state: Preparing; readonly from: Slot }
  /** Votes were deleted for chosen slots that this proposer has not learned. It must load a snapshot first (L6). */
  | { readonly type: "behind"; readonly floor: Slot }
  /** A majority has promised. `adopted`, the values for the slots with earlier votes, must be proposed first. */
  | {
      readonly type: "leading";
      readonly state: Leading;
      readonly adopted: readonly Proposal[];
    };

/**
 * Handles phase 1b.
 * @param hole the value for a slot without votes below a slot with votes. Null for a decision, which has one slot.
 * @param postpone returns true for a value whose timestamp the acceptors would refuse now (T2). Any majority is enough
 * (P3), so the proposer waits for a majority that reports no such value.
 */
export function receivePromise(
  state: Proposer,
  members: Members,
  acceptor: string,
  reply: PromiseReply,
  hole: string | null,
  postpone: (value: string) => boolean = () => false,
): PromiseOutcome {
  if (state.phase !== "preparing" || !sameBallot(state.ballot, reply.ballot)) return { type: "ignored" };
  // Q1: only members count, and only their votes are adopted.
  if (incarnationOf(members, acceptor) === null) return { type: "ignored" };
  const before = state.answers.get(acceptor);
  if (before?.complete === true) return { type: "ignored" };
  const answer: AcceptorReply = {
    votes: [...(before?.votes ?? []), ...reply.votes],
    complete: reply.next === null,
    floor: slot(Math.max(before?.floor ?? 0, reply.floor)),
    highest: slot(Math.max(before?.highest ?? 0, reply.highest)),
  };
  if (answer.floor >= state.from) return { type: "behind", floor: answer.floor };
  const next: Preparing = { ...state, answers: new Map(state.answers).set(acceptor, answer) };
  if (reply.next !== null) return { type: "next-page", state: next, from: reply.next };
  const complete = [...next.answers].filter(([, a]) => a.complete && !a.votes.some((vote) => postpone(vote.value)));
  const promised = complete.map(([region]) => region);
  if (!isMajority(members, promised)) return { type: "waiting", state: next };
  const answers = complete.map(([, a]) => a);
  return lead(next, answers, hole);
}

function lead(state: Preparing, answers: readonly AcceptorReply[], hole: string | null): PromiseOutcome {
  // P3: each slot gets the value with the highest accepted ballot in the majority, because it may have been chosen.
  const adopted = new Map<Slot, Vote>();
  for (const vote of answers.flatMap((a) => a.votes)) {
    if (vote.slot >= state.from && outranks(vote.ballot, adopted.get(vote.slot)?.ballot ?? null))
      adopted.set(vote.slot, vote);
  }
  const last = Math.max(state.from - 1, ...answers.map((a) => a.highest), ...adopted.keys());
  const open = new Map<Slot, string>();
  for (let at = state.from; at <= last; at = nextSlot(at)) {
    const value = adopted.get(at)?.value ?? hole;
    assert(value !== null, "P3 a decision has one slot and no holes");
    open.set(at, value);
  }
  assert(state.from + open.size === last + 1, "P3 phase 1 leaves no gap before the first new slot");
  return {
    type: "leading",
    state: { phase: "leading", ballot: state.ballot, next: slot(last + 1), open },
    adopted: [...open].map(([at, value]) => ({ slot: at, value })),
  };
}

/** Phase 2a for a new value, in the next unused slot. */
export function propose(state: Leading, value: string): { readonly state: Leading; readonly proposal: Proposal } {
  assert(!state.open.has(state.next), "P4 one value for each slot and ballot");
  const proposal = { slot: state.next, value };
  return {
    state: { ...state, next: nextSlot(state.next), open: new Map(state.open).set(proposal.slot, value) },
    proposal,
  };
}

/** Removes the slot from the open ones, because its value is known to be chosen. */
export function close(state: Leading, at: Slot): Leading {
  if (!state.open.has(at)) return state;
  const open = new Map(state.open);
  open.delete(at);
  return { ...state, open };
}
