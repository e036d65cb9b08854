/**
 * One replica in the model of the log: the production `Log`, `Barriers`, `AcceptorGroup` and `Calls` with a minimal
 * driver. The driver proposes its own values as leader, applies the contiguous chosen prefix and tracks open calls. It
 * contains no protocol logic. Only `replay.ts` calls it, and rebuilds it from its inputs to return to a state.
 */
import { ballot as ballotOf } from "../../../../src/paxos/ballot.ts";
import type { ProtocolReply } from "../../../../src/paxos/messages.ts";
import type { Leading } from "../../../../src/paxos/proposer.ts";
import { AcceptorGroup, type ReplicaIdentity } from "../../../../src/replica/consensus/acceptor-group.ts";
import type { Barriers } from "../../../../src/replica/reads/barriers.ts";
import type { Log } from "../../../../src/replica/consensus/log.ts";
import { AcceptorLatency } from "../../../../src/replica/consensus/acceptor-latency.ts";
import type { ChosenValue } from "../../../../src/replica/messages.ts";
import { Calls, Step } from "../../../../src/replica/step.ts";
import { instant, logTime, slot } from "../../../../src/support/brand.ts";
import { namespace } from "../../../support/memory-acceptor.ts";
import { privateFields } from "./private-fields.ts";
import { members, regions, type Budgets } from "./bounds.ts";
import { firstSet } from "../../../../src/paxos/membership.ts";

/** A waiting read. It must see `atLeast`, the highest slot that was acknowledged when it started. */
export interface Reader {
  readonly name: string;
  readonly atLeast: number;
}

/** An answered read: the applied slot, and the time at which that state is reported as current (R4). */
export interface Served extends Reader {
  readonly at: number;
  readonly startedAt: number;
}

export type MakeLog = (self: ReplicaIdentity, group: AcceptorGroup, incarnation: string, round: number) => Log;
export type MakeBarriers = (...start: ConstructorParameters<typeof Barriers<Reader>>) => Barriers<Reader>;

/** The initial state of a replica: its durable data and a new incarnation. */
export interface Start {
  readonly name: string;
  readonly incarnation: string;
  readonly round: number;
  readonly applied: readonly string[];
}

/** A request to one acceptor, without its address. A repetition counts as the same request. */
export interface SentRequest {
  readonly region: string;
  readonly text: string;
}

/** `now` is this replica's clock; see `Budgets.reads` for what it counts. */
export type Input =
  | { readonly type: "prepare"; readonly now: number }
  | {
      readonly type: "answer";
      readonly asked: SentRequest;
      /** As JSON text; null: the call failed. */
      readonly reply: string | null;
      readonly counter: number;
      readonly now: number;
    }
  /** The leader proposes its next value, if it sends one at a time. The message includes the floor (L5). */
  | { readonly type: "go on"; readonly now: number }
  /** Every open call of phase 2 fails, and time advances until the calls are retried. */
  | { readonly type: "ask again"; readonly now: number }
  /** A peer sends chosen values. */
  | { readonly type: "learn"; readonly entries: readonly ChosenValue[]; readonly now: number }
  /** A peer sends a snapshot of these slots, because their values were trimmed. */
  | { readonly type: "snapshot"; readonly applied: readonly string[]; readonly now: number }
  | { readonly type: "read"; readonly reader: Reader; readonly now: number };

/** Longer than any pause before an acceptor is asked again. */
const aWhile = 10_000;

export class Machine {
  readonly #start: Start;
  readonly #budgets: Budgets;
  readonly #calls = new Calls();
  readonly #group: AcceptorGroup;
  readonly log: Log;
  readonly barriers: Barriers<Reader>;
  readonly applied: string[];
  readonly served: Served[] = [];
  /** R4: the leader's latest confirmation that its state is current, as [applied slot, time]. */
  confirmed: readonly [number, number] | null = null;
  /** Chosen slots that this replica has not learned were trimmed (L6). */
  behind = 0;
  /** The open call of each unanswered request. */
  readonly open = new Map<string, { readonly asked: SentRequest; readonly call: number }>();
  /** The total time spent waiting for retries, in ms. */
  waited = 0;
  #barriersStarted = 0;
  /** Caches the leader's proposer state after each input, because reading private fields is slow. */
  readonly #leads: WeakMap<Input, Leading>;

  constructor(
    makeLog: MakeLog,
    makeBarriers: MakeBarriers,
    budgets: Budgets,
    start: Start,
    leads: WeakMap<Input, Leading>,
  ) {
    const self = { cluster: "test", namespace, region: start.name, lists: [regions] };
    this.#start = start;
    this.#budgets = budgets;
    this.#leads = leads;
    this.#group = new AcceptorGroup(self, this.#calls, firstSet(members));
    this.log = makeLog(self, this.#group, start.incarnation, start.round);
    // Without latency measurements a barrier asks all acceptors. Message loss covers the case of asking fewer.
    this.barriers = makeBarriers(this.#group, this.log, new AcceptorLatency(start.name));
    this.applied = [...start.applied];
  }

  /** The counters that this replica saw of each acceptor (F5). */
  get seen(): unknown {
    return privateFields(this.#group).get("#seen");
  }
  /** The highest round in use: durable before it is sent (B2). */
  round = 0;

  /** Whether this replica has started a barrier. If not, `barriers` is in its initial state. */
  get asks(): boolean {
    return this.#barriersStarted > 0;
  }

  take(input: Input): readonly SentRequest[] {
    if (input.type === "ask again") this.waited += aWhile;
    const step = new Step(instant(input.now + this.waited));
    this.#act(step, input);
    this.#applyChosen();
    if (step.round !== null) this.round = step.round;
    return this.#sent(step);
  }

  #act(step: Step, input: Input): void {
    switch (input.type) {
      case "prepare":
        if (!this.#budgets.lateAnswers) this.#fail(step, () => true);
        return this.log.prepare(step, slot(this.applied.length));
      case "answer":
        return this.#answer(step, input);
      case "go on":
        this.log.raiseFloor(this.applied.length, 1);
        return this.#proposeOwn(step, input);
      case "ask again":
        this.#fail(new Step(instant(step.now - aWhile)), (type) => type === "accept");
        return this.log.sendAccepts(step);
      case "learn":
        for (const entry of input.entries) this.log.learn(entry, slot(this.applied.length));
        return;
      case "snapshot":
        this.applied.splice(0, this.applied.length, ...input.applied);
        this.behind = 0;
        return this.log.skipTo(slot(this.applied.length));
      case "read":
        this.#barriersStarted += 1;
        this.barriers.join(input.reader);
        return this.barriers.start(step, slot(this.applied.length));
    }
  }

  /** Q2: only the first answer to a call counts. */
  #answer(step: Step, input: Input & { readonly type: "answer" }): void {
    const { asked, counter } = input;
    const key = keyOf(asked);
    const open = this.open.get(key);
    this.open.delete(key);
    const taken = open === undefined ? null : this.#calls.take(open.call);
    if (taken === null) return;
    const { purpose, sentAt } = taken;
    const reply = input.reply === null ? null : (JSON.parse(input.reply) as ProtocolReply);
    if (counter > 0) this.#group.note(asked.region, counter);
    const applied = slot(this.applied.length);
    if (purpose.type === "inquire") {
      this.barriers.answered(purpose.region, purpose.barrier, reply, applied);
    } else if (purpose.type === "prepare" || purpose.type === "accept") {
      const event = this.log.answered(step, { purpose, sentAt }, reply, applied);
      if (event.type === "behind") this.behind = event.floor;
      if (event.type !== "leads") return;
      if (!this.#budgets.lateAnswers) this.#fail(step, (type) => type === "prepare");
      this.#proposeOwn(step, input);
    }
  }

  /** Proposes all remaining slots. With `oneAtATime`, proposes the next slot when none is in flight. */
  #proposeOwn(step: Step, input: Input): void {
    if (this.log.phase !== "leading") return;
    const leading = this.#leads.get(input) ?? (privateFields(this.log).get("#proposer") as Leading);
    this.#leads.set(input, leading);
    const { ballot } = leading;
    let next: number = leading.next;
    while (next <= this.#budgets.slots && !(this.#budgets.oneAtATime && this.log.slotsInFlight > 0)) {
      const value = `${ballot.round}.${ballot.proposer}.${ballot.incarnation}/${next}`;
      this.log.propose(step, [JSON.stringify(value)], logTime(0), 1);
      next += 1;
    }
  }

  /** Fails the open calls of the selected types. */
  #fail(step: Step, which: (type: string) => boolean): void {
    for (const [key, { asked, call }] of this.open) {
      const { type } = (JSON.parse(asked.text) as { readonly body: { readonly type: string } }).body;
      if (!which(type)) continue;
      this.open.delete(key);
      const taken = this.#calls.take(call);
      if (taken === null || (taken.purpose.type !== "prepare" && taken.purpose.type !== "accept")) continue;
      const { purpose, sentAt } = taken;
      this.log.answered(step, { purpose, sentAt }, null, slot(this.applied.length));
    }
  }

  /** L1: applies the contiguous prefix, each slot once. */
  #applyChosen(): void {
    for (;;) {
      const next = this.log.nextChosen(slot(this.applied.length));
      if (next === null) break;
      this.applied.push(next.value);
      const sentAt = this.log.applied(next.slot);
      if (sentAt !== null) this.confirmed = [this.applied.length, sentAt];
    }
    for (const { readers, startedAt } of this.barriers.met(slot(this.applied.length))) {
      for (const reader of readers) {
        this.served.push({ ...reader, at: this.applied.length, startedAt });
      }
    }
  }

  #sent(step: Step): readonly SentRequest[] {
    return step.sends.flatMap(({ call, to, message }) => {
      if (!("address" in message)) return [];
      const { body, address } = message;
      // Barrier requests have no id on the wire. Number them so that they stay distinct.
      const barrier = body.type === "inquire" ? this.#barriersStarted : 0;
      const seen = this.#budgets.restoredAcceptors > 0 ? address.seen : 0;
      const asked = { region: to.region, text: JSON.stringify({ from: this.#start.name, barrier, seen, body }) };
      this.open.set(keyOf(asked), { asked, call });
      return [asked];
    });
  }
}

export const keyOf = ({ region, text }: SentRequest): string => `${region} ${text}`;

/** The ballot that a value was first sent under, or null for a no-op. */
export function originOf(value: string): ReturnType<typeof ballotOf> | null {
  const [, round, proposer, incarnation] = /"(\d+)\.([^."]+)\.([^/"]+)\//.exec(value) ?? [];
  if (round === undefined || proposer === undefined || incarnation === undefined) return null;
  return ballotOf(Number(round), proposer, incarnation);
}
