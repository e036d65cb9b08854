/**
 * The driver of a change of the acceptor set: one step function for `planning.ts`, `choice.ts` and `handover.ts`, which
 * copies the old set's votes to the new set. Replicas and gateways host the driver. The host sends the calls, returns
 * each answer or failure, and starts again after a pause if the result says so. The driver has no timers and stores
 * nothing, because the acceptors hold all progress.
 */
import { ballot, type Ballot } from "../ballot.ts";
import type { AcceptorSet } from "../membership.ts";
import type { AcceptorReply, AcceptorRequest, Subject } from "../messages.ts";
import { startChoosing, stepChoice, type Choice } from "./choice.ts";
import { startHandingOver, stepHandover, type Handover } from "./handover.ts";
import type { AbandonedPlan, Part } from "./messages.ts";
import { BEFORE_DECISIONS } from "./pages.ts";
import { startPlanning, stepPlanning, type Plan, type Planning } from "./planning.ts";
import type { Ask, DriverResult, Move, Place, Round } from "./task.ts";

export type { DriverResult, Place, Plan };

type Task = Planning | Choice | Handover;

export interface Driver {
  readonly place: Place;
  readonly task: Task;
  /** The number of the current round of calls. It is part of each call's tag, so late answers are recognized. */
  readonly number: number;
  readonly round: Round;
  /** The task that starts again when the handover of an earlier change has ended. */
  readonly interrupted: Planning | Handover | null;
  /** True once the handover of an earlier change has begun. That handover is tried only once. */
  readonly helped: boolean;
}

export interface DriverCall {
  /** Identifies the call among those of one driver. The host must pass the answer only to that driver. */
  readonly tag: string;
  readonly region: string;
  /** The id of the change that created the acceptor. The object's name is `namespace/region[/plan]`. */
  readonly plan: string | null;
  readonly request: AcceptorRequest;
}

export interface DriverStep {
  readonly state: Driver;
  readonly send: readonly DriverCall[];
  /** How long the host waits before it sends the calls. Safety does not depend on the pause. */
  readonly pauseMs?: number;
  /** The next acceptor set, as soon as it is chosen. It may be a set that another driver has planned. */
  readonly chosen: AcceptorSet | null;
  /** The new set, as soon as a majority of it has copied the log's votes. A proposer can run phase 1 now. */
  readonly opened: AcceptorSet | null;
  /** Not null when the driver has finished. Later answers change nothing. */
  readonly result: DriverResult | null;
}

const noRound: Round = { answers: [], pending: [] };

const start = (place: Place, move: Move<Task>): DriverStep =>
  follow({ place, task: move.task, number: 0, round: noRound, interrupted: null, helped: false }, move);

const wholeLog = ({ floor }: AcceptorSet): Part => ({ kind: "log", after: floor });

/** Prepares a new set. Ends with `prepared`, `refused` or `superseded`. */
export const startPlan = (place: Place, plan: Plan): DriverStep => start(place, startPlanning(plan));

/**
 * Proposes a prepared set, and hands over to the set that is chosen.
 * @param under a ballot that was never used (B2).
 * @param lost the chosen successor that this set replaces, as in `Plan.lost`.
 */
export const startChoice = (
  place: Place,
  prepared: AcceptorSet,
  under: Ballot,
  lost: AcceptorSet | null = null,
): DriverStep => start(place, startChoosing(prepared, under, "own", lost));

/** Proposes the plan of a driver that has died (M26), like `startChoice`. @param proposer 128 random bits (B2). */
export const startCompletion = (place: Place, { set, round }: AbandonedPlan, proposer: string): DriverStep =>
  start(place, startChoosing(set, ballot(round + 1, proposer, proposer), "abandoned", null));

/** Proposes to keep a chosen successor that a driver has tried to replace (M28). @param proposer 128 random bits. */
export const startKeeping = (place: Place, { set, round }: AbandonedPlan, proposer: string): DriverStep =>
  start(place, startChoosing(set, ballot(round + 1, proposer, proposer), "named", set));

/** Completes the change to a chosen set that an acceptor or a lookup has named (M2). `chosen` is not the first set. */
export const startHandover = (place: Place, chosen: AcceptorSet): DriverStep =>
  start(place, startHandingOver(chosen, place, wholeLog(chosen)));

/** Like `startHandover`, for the many gateways that meet a running handover. They do not disturb its driver (M21). */
export function startHelping(place: Place, chosen: AcceptorSet): DriverStep {
  const move = startHandingOver(chosen, place, wholeLog(chosen));
  return start(place, { ...move, task: { ...move.task, isHelper: true } });
}

/** The decision up to which the driver has seen the handover advance. */
export const positionOf = ({ task }: Driver): Subject =>
  task.type === "handover" && task.part.kind === "decisions" ? task.part.after : BEFORE_DECISIONS;

/** Copies the votes on one decision (a value outside of the log) to a majority of a chosen set, out of turn (M15). */
export const startDecisionHandover = (place: Place, chosen: AcceptorSet, subject: Subject): DriverStep =>
  start(place, startHandingOver(chosen, place, { kind: "decision", subject }));

const tagOf = (number: number, { role, region }: Pick<Ask, "role" | "region">): string => `${number} ${role} ${region}`;

/** Handles the answer to a call; null means that it failed. Late and repeated answers change nothing. */
export function stepDriver(before: Driver, { tag }: Pick<DriverCall, "tag">, reply: AcceptorReply | null): DriverStep {
  const { place, task, helped } = before;
  const asked = before.round.pending.find((ask) => tagOf(before.number, ask) === tag);
  if (asked === undefined) return { state: before, send: [], chosen: null, opened: null, result: null };
  const round = {
    answers: [...before.round.answers, { ...asked, reply }],
    pending: before.round.pending.filter((ask) => ask !== asked),
  };
  const state = { ...before, round };
  if (task.type === "planning") return follow(state, stepPlanning(task, round, place, helped));
  if (task.type === "choice") return follow(state, stepChoice(task, round));
  return follow(state, stepHandover(task, round, place, helped));
}

function follow(state: Driver, move: Move<Task>): DriverStep {
  const { place, interrupted } = state;
  const { task, ask, chosen, isKept, needs, result = null } = move;
  if (chosen !== undefined)
    return { ...follow(state, startHandingOver(chosen, place, wholeLog(chosen), isKept)), chosen };
  if (needs !== undefined && task.type !== "choice")
    return follow({ ...state, interrupted: task, helped: true }, startHandingOver(needs, place, wholeLog(needs)));
  if (result !== null && interrupted !== null)
    return follow({ ...state, interrupted: null }, again(interrupted, place));
  const opened = interrupted === null ? (move.opened ?? null) : null;
  if (ask === undefined) {
    const round = result === null ? state.round : noRound;
    return { state: { ...state, task, round }, send: [], chosen: null, opened, result };
  }
  const number = state.number + 1;
  const round = { answers: [], pending: ask.map(({ role, region }) => ({ role, region })) };
  const send = ask.map((one) => callOf(place, number, one));
  const pause = move.pauseMs === undefined ? {} : { pauseMs: move.pauseMs };
  return { state: { ...state, task, number, round }, send, ...pause, chosen: null, opened, result };
}

function again(task: Planning | Handover, place: Place): Move<Task> {
  if (task.type === "planning") return startPlanning(task.plan);
  return startHandingOver(task.set, place, task.part.kind === "decision" ? task.part : wholeLog(task.set));
}

function callOf({ namespace }: Place, number: number, ask: Ask): DriverCall {
  const { region, plan, body } = ask;
  const isInitialization = body.type === "identify" || body.type === "mint";
  const request: AcceptorRequest = isInitialization
    ? { type: "founding", namespace, region, body }
    : { type: "change", namespace, region, body };
  return { tag: tagOf(number, ask), region, plan, request };
}
