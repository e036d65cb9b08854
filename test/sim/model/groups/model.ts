/**
 * Groups of decisions at three acceptors, with the real `startGroup`, `stepGroup` and `stepGroupAcceptor`. Each proposer
 * runs one ballot. Its calls arrive late, repeatedly or never. A reply arrives at once or never: the single-decree model
 * has the replies that arrive late.
 */
import { startGroup, stepGroup, type Group, type GroupStep } from "../../../../src/paxos/decision-group.ts";
import type { ProtocolRequest, Subject } from "../../../../src/paxos/messages.ts";
import { cached, initialStorage, Numbered, regions, sets } from "../change/acceptors.ts";
import type { Model, Successor } from "../explorer.ts";
import { ballotOf, deliver, inherit, sealedRound } from "./acceptors.ts";
import type { Acceptor, Cast, Delivery, Replies } from "./acceptors.ts";

export interface Setup {
  /** In the order of their ballots. One that votes again has no values of its own. */
  readonly proposers: readonly {
    readonly purpose: Group["purpose"];
    readonly subjects: readonly Subject[];
    /** An acceptor that gets none of its calls. This keeps a model small. */
    readonly cutOffFrom?: string;
  }[];
  /** How the third acceptor gets its calls. */
  readonly third: Delivery;
  /** The votes of each acceptor of a sealed set. Each of the model's acceptors inherits from the other two regions. */
  readonly sealed?: readonly (readonly Cast[])[];
  /** P13: the proposers may send their values early. */
  readonly early?: true;
}

interface Proposer {
  readonly round: number;
  readonly group: Group;
  /** The numbers of the calls that it has sent. */
  readonly calls: readonly number[];
  /** The calls that it has sent to one acceptor only. */
  readonly early: readonly (readonly [region: string, call: number])[];
  /** The values that it takes for chosen. Null if it has found that there is none. */
  readonly found: ReadonlyMap<Subject, Cast | null>;
}

/** Equal parts have one number, so that each step is computed once. */
interface State {
  readonly acceptors: readonly number[];
  readonly proposers: readonly number[];
}

const isSame = (a: Cast, b: Cast): boolean => a.subject === b.subject && a.round === b.round && a.value === b.value;
const ofMajority = (votes: readonly Cast[]): readonly Cast[] =>
  votes.filter((vote, at) => votes.slice(0, at).some((other) => isSame(vote, other)));

class Steps {
  readonly acceptors = new Numbered<Acceptor>();
  readonly proposers = new Numbered<Proposer>();
  readonly calls = new Numbered<readonly ProtocolRequest[]>();
  readonly #replies = new Numbered<Replies>();
  readonly #deliveries = new Map<string, readonly { event: string; call: number; after: number; replies: number }[]>();
  readonly #heard = new Map<string, number>();
  readonly #heirs = new Map<string, readonly { event: string; after: number }[]>();
  readonly #setup: Setup;
  readonly #set: (typeof sets)[number];

  constructor(setup: Setup) {
    this.#setup = setup;
    this.#set = setup.sealed === undefined ? sets[0] : sets[1];
  }

  initial(): State {
    const proposers = this.#setup.proposers.map(({ purpose, subjects }, at) => {
      const round = sealedRound + 1 + at;
      const motions = subjects.map((subject) => ({ subject, own: purpose === "learn" ? `${subject} ${round}` : null }));
      const first = startGroup(motions, this.#set.members, ballotOf(round), purpose, this.#setup.early);
      return this.#follow({ round, calls: [], early: [], found: new Map() }, first);
    });
    return {
      proposers,
      acceptors: regions.map(() => this.acceptors.numberOf({ storage: initialStorage(this.#set), cast: {} })),
    };
  }

  *successors({ acceptors, proposers }: State): Iterable<Successor<State>> {
    for (const [at, region] of regions.entries()) {
      const acceptor = acceptors[at] ?? 0;
      for (const { event, after } of this.#inheritances(region, acceptor))
        yield { event, state: { proposers, acceptors: acceptors.with(at, after) } };
      for (const [who, proposer] of proposers.entries()) {
        if (this.#setup.proposers[who]?.cutOffFrom === region) continue;
        const { calls, early } = this.proposers.at(proposer);
        for (const sent of [...calls, ...early.flatMap(([to, call]) => (to === region ? [call] : []))]) {
          for (const { event, call, after, replies } of this.#deliver(region, acceptor, sent)) {
            const state = { proposers, acceptors: acceptors.with(at, after) };
            if (after !== acceptor) yield { event, state };
            const heard = this.#hear(proposer, region, call, replies);
            if (heard !== proposer)
              yield { event: `${event} and replies`, state: { ...state, proposers: proposers.with(who, heard) } };
          }
        }
      }
    }
  }

  #follow(before: Omit<Proposer, "group">, { state: group, send, early: sent, results }: GroupStep): number {
    const found = new Map(before.found);
    for (const [subject, result] of results) {
      if (result.type === "nothing") found.set(subject, null);
      if (result.type === "chosen") found.set(subject, { subject, round: result.ballot.round, value: result.value });
    }
    const calls = [...before.calls, ...(send.length > 0 ? [this.calls.numberOf(send)] : [])].toSorted((a, b) => a - b);
    const early = [...Map.groupBy(sent, ({ to }) => to)].map(
      ([to, all]) => [to, this.calls.numberOf(all.map(({ body }) => body))] as const,
    );
    return this.proposers.numberOf({ round: before.round, group, calls, early: [...before.early, ...early], found });
  }

  #hear(proposer: number, region: string, call: number, replies: number): number {
    return cached(this.#heard, `${proposer} ${region} ${call} ${replies}`, () => {
      const before = this.proposers.at(proposer);
      return this.#follow(before, stepGroup(before.group, region, this.calls.at(call), this.#replies.at(replies)));
    });
  }

  #deliver(region: string, acceptor: number, call: number) {
    return cached(this.#deliveries, `${region} ${acceptor} ${call}`, () => {
      const [all, how] = [this.calls.at(call), region === "c" ? this.#setup.third : "group"] as const;
      return (how === "single" ? all.map((step) => [step]) : [all]).map((steps) => {
        const [after, replies] = deliver(this.#set, this.acceptors.at(acceptor), steps, how);
        const named = steps.map((step) => `${step.type} ${step.subject} ${"ballot" in step ? step.ballot.round : ""}`);
        return {
          event: `${region} gets ${named.join(" + ")}`,
          call: this.calls.numberOf(steps),
          after: this.acceptors.numberOf(after),
          replies: this.#replies.numberOf(replies),
        };
      });
    });
  }

  #inheritances(region: string, acceptor: number) {
    const { sealed = [] } = this.#setup;
    return cached(this.#heirs, `${region} ${acceptor}`, () =>
      [...new Set(sealed.flat().map(({ subject }) => subject))]
        .map((subject) => ({
          event: `${region} inherits ${subject}`,
          after: this.acceptors.numberOf(
            inherit(
              this.#set,
              this.acceptors.at(acceptor),
              subject,
              sealed.filter((_, at) => regions[at] !== region),
            ),
          ),
        }))
        .filter(({ after }) => after !== acceptor),
    );
  }
}

export function groups(setup: Setup): Model<State> {
  const steps = new Steps(setup);
  const choices = new Map<string, readonly Cast[]>();
  const chosenIn = ({ acceptors }: State): readonly Cast[] =>
    cached(choices, acceptors.join(), () => [
      ...ofMajority(setup.sealed?.flat() ?? []),
      ...ofMajority(acceptors.flatMap((one) => Object.values(steps.acceptors.at(one).cast))),
    ]);
  const anyChoices = (state: State, test: (a: Cast, b: Cast) => boolean): boolean =>
    chosenIn(state).some((a, _, all) => all.some((b) => test(a, b)));
  const anyFinding = (state: State, test: (by: Proposer, found: Cast | null, subject: Subject) => boolean): boolean =>
    state.proposers
      .map((one) => steps.proposers.at(one))
      .some((by) => [...by.found].some(([subject, found]) => test(by, found, subject)));
  return {
    initial: steps.initial(),
    successors: (state) => steps.successors(state),
    canonical: ({ acceptors, proposers }) => `${acceptors.join()} ${proposers.join()}`,
    invariants: {
      "C2 a decision has one value": (state) =>
        !anyChoices(state, (a, b) => a.subject === b.subject && a.value !== b.value),
      "P6 a value stays with its decision": (state) =>
        chosenIn(state).every(({ subject, value }) => value.startsWith(subject)),
      "P7 a proposer learns only a chosen value": (state) =>
        !anyFinding(state, (_, found) => found !== null && !chosenIn(state).some((one) => isSame(one, found))),
      "P10 catching up overlooks no choice of a lower ballot": (state) =>
        !anyFinding(
          state,
          (by, found, subject) =>
            found === null && chosenIn(state).some((one) => one.subject === subject && one.round < by.round),
        ),
      "P10 catching up sends the value": (state) =>
        !anyFinding(
          state,
          (by, found) => by.group.purpose === "vote-again" && found !== null && found.round !== by.round,
        ),
    },
    landmarks: {
      "rivals win one decision each": (state) => anyChoices(state, (a, b) => a.value.at(-1) !== b.value.at(-1)),
      "a group splits in phase 2": ({ proposers }) => proposers.some((one) => steps.proposers.at(one).calls.length > 2),
      "promises prove a choice": (state) => anyFinding(state, (by, found) => found !== null && found.round < by.round),
      "refusals prove a choice": (state) => anyFinding(state, (by, found) => found !== null && found.round > by.round),
      "a value is chosen again": (state) => anyChoices(state, (a, b) => a.subject === b.subject && a.round !== b.round),
      "catching up finds nothing": (state) => anyFinding(state, (_, found) => found === null),
    },
  };
}
