/**
 * Computes the successors of a state of the single-decree model. It delivers messages as JSON, holds the storage,
 * assigns ballots and updates the observer. It contains no protocol logic: the functions under test handle every
 * message. They are pure, so their results are cached.
 */
import { outranks, type Ballot } from "../../../../src/paxos/ballot.ts";
import type { Attempt, AttemptStep } from "../../../../src/paxos/decision.ts";
import { setDigest } from "../../../../src/paxos/membership.ts";
import type { ProtocolReply, ProtocolRequest } from "../../../../src/paxos/messages.ts";
import {
  addressOf,
  emptyStorage,
  enrolledStorage,
  namespace,
  persist,
  viewOf,
} from "../../../support/memory-acceptor.ts";
import { receive as receiveAt } from "../change/acceptors.ts";
import type { Successor } from "../explorer.ts";
import { PairCache, remember } from "../memo.ts";
import type { Canonical } from "./canonical.ts";
import { chosenValues, members, regions, subject, unlimited } from "./state.ts";
import type { AcceptorState, Budgets, Flight, ProposerState, Roles, State } from "./state.ts";

interface Message {
  readonly type: "request" | "answer";
  readonly proposer: number;
  /** The request's id: which of the proposer's attempts asked. */
  readonly attempt: number;
  /** A request or a reply, as JSON. */
  readonly body: string;
}

/** A step of an attempt, with its requests as JSON. */
interface Step extends Omit<AttemptStep, "send"> {
  /** `accept` is `ballot=value` for a request of phase 2. */
  readonly send: readonly { readonly to: number; readonly body: string; readonly accept: string | null }[];
}

/** An event's steps change a draft, and the draft becomes the next state. */
type Draft = { -readonly [Field in keyof State]: State[Field] };

interface AcceptorResult {
  readonly after: AcceptorState;
  /** As JSON. Null if the acceptor did not admit the request. */
  readonly answer: string | null;
}

const names = ["p1", "p2"];
const saved = "saved";

export class Shell {
  readonly #budgets: Budgets;
  readonly #roles: Roles;
  readonly #canonical: Canonical;
  readonly #messages = new Map<string, Message>();
  /** The text of a message by its body, then by proposer and attempt. */
  readonly #texts = new Map<string, string[]>();
  readonly #posted = new PairCache<Flight, string, Flight>();
  readonly #delivered = new PairCache<Flight, string, Flight>();
  readonly #withoutAnswers = new PairCache<Flight, number, Flight>();
  readonly #asked = new PairCache<AcceptorState, string, AcceptorResult>();
  readonly #stepped = new PairCache<Attempt, number, Step>();
  readonly #ended = new PairCache<ProposerState, Step, ProposerState>();
  readonly #begun = new PairCache<ProposerState, number, { readonly proposer: ProposerState; readonly step: Step }>();

  constructor(budgets: Budgets, roles: Roles, canonical: Canonical) {
    this.#budgets = budgets;
    this.#roles = roles;
    this.#canonical = canonical;
  }

  /** Both proposers start at once. Delayed messages cover every later start. */
  initial(): State {
    const acceptors = regions.map((region): AcceptorState => {
      const storage = enrolledStorage(members, region, false);
      return this.#canonical.firstAcceptor(region, { durable: storage, memory: storage, cast: [], told: null });
    });
    const own = [at(names, 0), this.#budgets.secondOnlyAsks ? null : at(names, 1)];
    const { duplications, proposerCrashes, emptiedAcceptors } = this.#budgets;
    const draft: Draft = {
      acceptors,
      flights: regions.map(() => this.#canonical.firstFlight([])),
      proposers: own.map((value) => ({
        attempt: null,
        attempts: 0,
        lastRound: 0,
        starts: 1,
        above: null,
        own: value,
        believes: null,
        beganAfterChoice: false,
        missedChoice: false,
      })),
      sent: [],
      given: [...own.filter((value) => value !== null), ...(this.#budgets.restore ? [saved] : [])],
      chosen: [],
      left: { duplications, proposerCrashes, emptiedAcceptors },
    };
    this.#begin(draft, 0);
    this.#begin(draft, 1);
    return draft;
  }

  *successors(state: State): Generator<Successor<State>> {
    const { duplications, proposerCrashes, emptiedAcceptors } = state.left;
    for (const [index, flight] of state.flights.entries()) {
      for (const text of flight) {
        // With unlimited duplication, messages stay in flight. A lost message is one that is not delivered again.
        if (duplications !== unlimited) yield* this.#deliveries(state, index, text, true);
        if (duplications > 0) yield* this.#deliveries(state, index, text, false);
      }
    }
    for (const [index, proposer] of state.proposers.entries()) {
      if (proposer.attempt === null || proposer.attempts >= this.#ballotsOf(index)) continue;
      yield* this.#event(state, `${names[index]} gives up`, (draft) => this.#giveUp(draft, index));
      if (proposerCrashes === 0) continue;
      yield* this.#event(state, `${names[index]} crashes`, (draft) => this.#crash(draft, index));
    }
    for (const [index, acceptor] of state.acceptors.entries()) {
      const { durable, memory } = acceptor;
      if (memory !== durable) {
        yield* this.#acceptorEvent(state, index, "writes", { ...acceptor, durable: memory });
        yield* this.#acceptorEvent(state, index, "crashes", { ...acceptor, memory: durable });
      }
      if (this.#budgets.restore) yield* this.#acceptorEvent(state, index, "loads", loaded(acceptor, index));
      if (emptiedAcceptors === 0) continue;
      const left = { ...state.left, emptiedAcceptors: emptiedAcceptors - 1 };
      const emptied = { ...acceptor, durable: emptyStorage, memory: emptyStorage };
      yield* this.#acceptorEvent({ ...state, left }, index, "is emptied", emptied);
    }
  }

  #ballotsOf(index: number): number {
    return at(this.#budgets.ballots, index);
  }

  *#event(state: State, event: string, change: (draft: Draft) => void): Generator<Successor<State>> {
    const draft: Draft = { ...state };
    change(draft);
    const { acceptors, flights, proposers } = draft;
    if (acceptors === state.acceptors && flights === state.flights && proposers === state.proposers) return;
    yield { event, state: draft };
  }

  *#acceptorEvent(state: State, index: number, what: string, after: AcceptorState): Generator<Successor<State>> {
    yield* this.#event(state, `${regions[index]} ${what}`, (draft) => {
      this.#keep(draft, index, observed(this.#canonical, at(regions, index), after));
    });
  }

  *#deliveries(state: State, index: number, text: string, last: boolean): Generator<Successor<State>> {
    const message = this.#read(text);
    const event = last ? `${regions[index]} ${text}` : `${regions[index]} ${text} (stays in flight)`;
    const receive = (draft: Draft): void => {
      if (last) this.#replaceFlight(draft, index, this.#delivered, text, (flight) => flight.filter((t) => t !== text));
      else draft.left = { ...draft.left, duplications: draft.left.duplications - 1 };
    };
    if (message.type === "answer") {
      yield* this.#event(state, event, (draft) => {
        receive(draft);
        this.#answered(draft, message.proposer, index, message.body);
      });
      return;
    }
    const atOnce = this.#budgets.answers === "at-once";
    for (const arrives of atOnce ? [true, false] : [true]) {
      yield* this.#event(state, arrives ? event : `${event}, answer lost`, (draft) => {
        receive(draft);
        const { after, answer } = this.#ask(at(draft.acceptors, index), index, message.body);
        this.#keep(draft, index, after);
        if (answer === null || !arrives || !this.#awaited(draft, message)) return;
        if (!this.#budgets.refusalsDelivered && answer.startsWith('{"type":"outranked"')) return;
        if (atOnce) this.#answered(draft, message.proposer, index, answer);
        else this.#post(draft, index, "answer", message.proposer, message.attempt, answer);
      });
    }
  }

  #read(text: string): Message {
    return remember(this.#messages, text, () => ({ ...(JSON.parse(text) as Message), body: bodyText(text) }));
  }

  /** Q2: an answer reaches only the attempt that asked. */
  #awaited(draft: Draft, message: Message): boolean {
    const { attempt, attempts } = at(draft.proposers, message.proposer);
    return attempt !== null && (this.#budgets.strayAnswers || attempts === message.attempt);
  }

  #post(draft: Draft, index: number, type: string, proposer: number, attempt: number, body: string): void {
    const texts = remember(this.#texts, body, (): string[] => []);
    const text = (texts[attempt * names.length + proposer] ??=
      `{"type":"${type}","proposer":${proposer},"attempt":${attempt},"body":${body}}`);
    this.#replaceFlight(draft, index, this.#posted, text, (flight) => including(flight, text));
  }

  #replaceFlight<Key>(
    draft: Draft,
    index: number,
    cache: PairCache<Flight, Key, Flight>,
    key: Key,
    change: (flight: Flight) => Flight,
  ): void {
    const before = at(draft.flights, index);
    const after = cache.remember(before, key, () => this.#canonical.firstFlight(change(before)));
    if (after !== before) draft.flights = draft.flights.with(index, after);
  }

  /** An acceptor's event: admit, step, persist, answer. */
  #ask(acceptor: AcceptorState, index: number, body: string): AcceptorResult {
    return this.#asked.remember(acceptor, body, () =>
      this.#askUncached(acceptor, at(regions, index), JSON.parse(body) as ProtocolRequest),
    );
  }

  #askUncached(acceptor: AcceptorState, region: string, request: ProtocolRequest): AcceptorResult {
    const { memory, durable } = acceptor;
    const admission = this.#roles.admit(memory.storedIdentity, memory.counter, addressOf(members, region));
    if (!admission.admitted) return { after: acceptor, answer: null };
    const outcome = this.#roles.stepAcceptor(viewOf(memory), request, 0);
    const next = persist(memory, admission.persist, outcome.persist);
    const { reply } = outcome;
    const says = reply.type === "promise" || reply.type === "accepted" ? reply.ballot : null;
    const after = observed(this.#canonical, region, {
      ...acceptor,
      memory: next,
      durable: this.#roles.persistsFirst(request) ? next : durable,
      told: says !== null && outranks(says, acceptor.told) ? says : acceptor.told,
    });
    return { after, answer: JSON.stringify(reply) };
  }

  #keep(draft: Draft, index: number, after: AcceptorState): void {
    const before = at(draft.acceptors, index);
    if (after === before) return;
    draft.acceptors = draft.acceptors.with(index, after);
    if (after.cast.length > before.cast.length) draft.chosen = chosenValues(draft.acceptors);
  }

  #answered(draft: Draft, proposer: number, index: number, answer: string | null): void {
    const { attempt } = at(draft.proposers, proposer);
    if (attempt !== null) this.#follow(draft, proposer, this.#step(attempt, at(regions, index), answer));
  }

  #step(attempt: Attempt, region: string, answer: string | null): Step {
    const key = this.#canonical.number(answer ?? "") * regions.length + regions.indexOf(region);
    return this.#stepped.remember(attempt, key, () => {
      const reply = answer === null ? null : (JSON.parse(answer) as ProtocolReply);
      return this.#encoded(this.#roles.stepAttempt(attempt, region, reply));
    });
  }

  #encoded(step: AttemptStep): Step {
    const send = step.send.map(({ to, body }) => ({
      to: regions.indexOf(to),
      body: JSON.stringify(body),
      accept: "value" in body ? `${ballotText(body.ballot)}=${body.value}` : null,
    }));
    return { ...step, state: this.#canonical.firstAttempt(step.state), send };
  }

  /** Fails all open calls, which ends the attempt. The next ballot exceeds all ballots that the proposer has seen. */
  #giveUp(draft: Draft, proposer: number): void {
    const before = at(draft.proposers, proposer).attempts;
    for (const index of regions.keys()) {
      if (at(draft.proposers, proposer).attempts === before) this.#answered(draft, proposer, index, null);
    }
  }

  /** Only the round survives. The client's request is gone too: the next attempt has another value. */
  #crash(draft: Draft, index: number): void {
    const proposer = at(draft.proposers, index);
    const own = proposer.own === null ? null : `${names[index]}-again`;
    if (own !== null) draft.given = including(draft.given, own);
    draft.left = { ...draft.left, proposerCrashes: draft.left.proposerCrashes - 1 };
    const restarted = { ...proposer, attempt: null, above: null, starts: proposer.starts + 1, own };
    draft.proposers = draft.proposers.with(index, this.#canonical.firstProposer(restarted));
    this.#begin(draft, index);
  }

  #begin(draft: Draft, index: number): void {
    const before = at(draft.proposers, index);
    const { attempts, lastRound, starts, above, own } = before;
    const last = attempts >= this.#ballotsOf(index);
    if (last || !this.#budgets.strayAnswers) this.#dropAnswers(draft, index);
    if (last) return;
    const beganAfterChoice = own === null && draft.chosen.length > 0;
    const { proposer, step } = this.#begun.remember(before, 2 * index + Number(beganAfterChoice), () => {
      const ballot = this.#roles.freshBallot(at(names, index), lastRound, starts, above);
      const next = { ...before, attempts: attempts + 1, lastRound: ballot.round, beganAfterChoice };
      return {
        proposer: this.#canonical.firstProposer(next),
        step: this.#encoded(
          this.#roles.startAttempt(subject, members, ballot, own, attempts < at(this.#budgets.early, index)),
        ),
      };
    });
    draft.proposers = draft.proposers.with(index, proposer);
    this.#follow(draft, index, step);
  }

  /** Drops the answers to a proposer's finished attempt. */
  #dropAnswers(draft: Draft, index: number): void {
    for (const region of regions.keys()) {
      this.#replaceFlight(draft, region, this.#withoutAnswers, index, (flight) =>
        flight.filter((text) => !text.startsWith(`{"type":"answer","proposer":${index},`)),
      );
    }
  }

  #follow(draft: Draft, index: number, step: Step): void {
    const before = at(draft.proposers, index);
    if (step.state !== before.attempt)
      draft.proposers = draft.proposers.with(index, this.#canonical.withAttempt(before, step.state));
    const proposer = at(draft.proposers, index);
    for (const { to, body, accept } of step.send) {
      this.#post(draft, to, "request", index, proposer.attempts, body);
      if (accept !== null) draft.sent = including(draft.sent, accept);
    }
    const { result } = step;
    if (result === null) return;
    const ended = this.#ended.remember(proposer, step, () =>
      this.#canonical.firstProposer(afterAttempt(proposer, result)),
    );
    draft.proposers = draft.proposers.with(index, ended);
    if (result.type === "refused") this.#begin(draft, index);
    else this.#dropAnswers(draft, index);
  }
}

/** The proposer after its attempt has ended with `result`. */
function afterAttempt(proposer: ProposerState, result: NonNullable<AttemptStep["result"]>): ProposerState {
  const idle = { ...proposer, attempt: null };
  if (result.type === "refused") return { ...idle, above: result.above };
  if (result.type === "chosen") return { ...idle, believes: result.value };
  return { ...idle, missedChoice: proposer.beganAfterChoice };
}

/** A backup's value counts as chosen if a majority has loaded it before any promise. */
function loaded(acceptor: AcceptorState, index: number): AcceptorState {
  const body = { type: "load", set: setDigest(members), decisions: [{ subject, value: saved }] } as const;
  const [storage] = receiveAt(acceptor.memory, { type: "change", namespace, region: at(regions, index), body });
  const cast = acceptor.told === null ? including(acceptor.cast, `backup=${saved}`) : acceptor.cast;
  return { ...acceptor, durable: storage, memory: storage, cast };
}

/** The observer notes every vote that is durable now. */
function observed(canonical: Canonical, region: string, acceptor: AcceptorState): AcceptorState {
  let { cast } = acceptor;
  for (const vote of acceptor.durable.votes[subject] ?? []) {
    if (vote.inherited === true) continue;
    cast = including(cast, `${ballotText(vote.ballot)}=${vote.value}`);
  }
  return canonical.firstAcceptor(region, { ...acceptor, cast });
}

const ballotText = (b: Ballot): string => `${b.round}.${b.proposer}.${b.incarnation}`;
const bodyText = (text: string): string => text.slice(text.indexOf('"body":') + 7, -1);
const including = (list: readonly string[], text: string): readonly string[] =>
  list.includes(text) ? list : [...list, text].toSorted();

function at<T>(list: readonly T[], index: number): T {
  const item = list[index];
  if (item === undefined) throw new Error(`nothing at ${index}`);
  return item;
}
