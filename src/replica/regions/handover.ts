/**
 * Completes the handover, which copies the old acceptors' votes to a new set, in case the process that began it has
 * died. Every replica runs the driver of `paxos/change` for this when it learns of the set. If a process proposed the
 * next set and died before the handover began, this class also completes that choice. Upholds M21, M26 and M28.
 */
import { limits } from "../../support/limits.ts";
import { randomIdentity, type Random } from "../../support/random.ts";
import { positionOf, startCompletion, startHandover, startKeeping, stepDriver } from "../../paxos/change/driver.ts";
import type { Driver, DriverCall, DriverStep, Place } from "../../paxos/change/driver.ts";
import type { AbandonedPlan } from "../../paxos/change/messages.ts";
import { BEFORE_DECISIONS, compareSubjects } from "../../paxos/change/pages.ts";
import { isLater, type AcceptorSet } from "../../paxos/membership.ts";
import type { AcceptorReply } from "../../paxos/messages.ts";
import type { Calls, Step } from "../step.ts";
import { Retries } from "./retries.ts";

export class ReplicaHandover {
  readonly #place: Place;
  readonly #set: AcceptorSet;
  readonly #calls: Calls;
  #retries = new Retries();
  /** The last decision that an attempt has reached. */
  #position = BEFORE_DECISIONS;
  /** The driver's next step, while its calls wait for the end of a pause. */
  #paused: { readonly next: DriverStep; readonly until: number } | null = null;
  #driver: Driver | null = null;
  /** A set that an old acceptor has voted on replacing (M28). The next attempt first proposes to keep that set. */
  #doubt: AbandonedPlan | null = null;
  #isWanted: boolean;
  #isDone: boolean;
  #isOpening: boolean;

  constructor(place: Place, set: AcceptorSet, calls: Calls, isDone: boolean) {
    this.#place = place;
    this.#set = set;
    this.#calls = calls;
    this.#isDone = isDone;
    this.#isWanted = !isDone;
    this.#isOpening = !isDone;
  }

  /** True once a majority of the new acceptors has copied all votes of the old acceptors. */
  get isDone(): boolean {
    return this.#isDone;
  }

  /** True until the set accepts messages of the log, or the first attempt has failed. Requests wait meanwhile. */
  get isOpening(): boolean {
    return this.#isOpening;
  }

  /** Requests another handover, because an acceptor of the set has not copied the old acceptors' votes yet. */
  want(): void {
    this.#isWanted ||= this.#driver === null;
  }

  /** Completes the choice of a next set that an acceptor reports as abandoned (M26). Each further report may retry. */
  complete(step: Step, plan: AbandonedPlan, random: Random): void {
    if (this.#driver === null && this.#retries.isDue(step))
      this.#take(step, startCompletion(this.#place, plan, randomIdentity(random)));
  }

  sendDue(step: Step, random: Random): void {
    this.#resume(step);
    if (!this.#isWanted || this.#driver !== null || !this.#retries.isDue(step)) return;
    this.#isWanted = false;
    const [place, doubt] = [this.#place, this.#doubt];
    this.#take(
      step,
      doubt === null ? startHandover(place, this.#set) : startKeeping(place, doubt, randomIdentity(random)),
    );
  }

  /** @returns a later set, if the answer has shown one. */
  answered(step: Step, call: DriverCall, reply: AcceptorReply | null): AcceptorSet | null {
    if (this.#driver === null) return null;
    const next = stepDriver(this.#driver, call, reply);
    if (next.pauseMs === undefined) return this.#take(step, next);
    this.#paused = { next, until: step.now + next.pauseMs };
    return this.#take(step, { ...next, send: [] });
  }

  #resume(step: Step): void {
    if (this.#paused === null) return;
    const { next, until } = this.#paused;
    if (step.now < until) return step.wakeBy(until);
    this.#paused = null;
    this.#take(step, next);
  }

  #take(step: Step, { state, send, chosen, opened, result }: DriverStep): AcceptorSet | null {
    // The replica moves to the successor, and begins the handover there.
    if (chosen !== null && isLater(chosen, this.#set)) return chosen;
    // The answers to an ended driver must not count for the next one.
    if (result !== null) this.#calls.forget(({ type }) => type === "handover");
    for (const call of send) {
      const { region, plan, request } = call;
      const purpose = { type: result === null ? "handover" : "ignored", region, call } as const;
      this.#calls.send(step, purpose, { kind: "acceptor", region, plan }, request, limits.log.callMs);
    }
    this.#driver = result === null ? state : null;
    this.#isOpening &&= opened === null && result === null;
    if (result === null) return null;
    // Only failures without progress add up. Otherwise a long handover would use up its retries.
    if (compareSubjects(positionOf(state), this.#position) > 0) {
      this.#position = positionOf(state);
      this.#retries = new Retries();
    }
    this.#retries.failed(step);
    this.#doubt = result.type === "stalled" ? (result.doubt ?? null) : null;
    this.#isDone ||= result.type === "done";
    this.#isWanted = !this.#isDone;
    return "set" in result ? result.set : null;
  }
}
