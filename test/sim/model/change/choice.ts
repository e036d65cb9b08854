/**
 * Several operators choose the successor of one set of three acceptors, with the real driver. Every call stays in the
 * network for ever, and may arrive any number of times, with or without its reply. A driver is followed up to its seal.
 */
import { ballot } from "../../../../src/paxos/ballot.ts";
import { startChoice, stepDriver } from "../../../../src/paxos/change/driver.ts";
import type { Driver, DriverCall, DriverStep } from "../../../../src/paxos/change/driver.ts";
import { successorIn } from "../../../../src/paxos/change/choice.ts";
import { nothingMissing } from "../../../../src/paxos/change/pages.ts";
import { setDigest, type AcceptorSet } from "../../../../src/paxos/membership.ts";
import type { AcceptorReply } from "../../../../src/paxos/messages.ts";
import { limits } from "../../../../src/support/limits.ts";
import { emptyStorage, namespace, type AcceptorStorage } from "../../../support/memory-acceptor.ts";
import type { Model, Successor } from "../explorer.ts";
import { cached, initialStorage, Numbered, receive, regions, sets } from "./acceptors.ts";

export interface Bounds {
  /** One attempt for each, in the order of their ballots. A plan in capitals is a restart. */
  readonly plans: readonly string[];
  /** How many acceptors lose their storage, each once and at any time. A restart waits for all of them. */
  readonly losses: number;
}

interface Acceptor {
  readonly storage: AcceptorStorage;
  readonly isEmptied: boolean;
  /** By round: the plan that it has accepted, also before a loss. */
  readonly accepted: Readonly<Record<number, string>>;
}

export interface Operator {
  /** Null once the choice has ended. */
  readonly driver: Driver | null;
  /** Its calls to the old acceptors. */
  readonly sent: readonly DriverCall[];
  readonly chosen: string | null;
}

interface State {
  readonly acceptors: readonly number[];
  readonly operators: readonly number[];
}

export const place = { cluster: "c", namespace, regions };
const isRestart = (plan: string): boolean => plan === plan.toUpperCase();
const setOf = (plan: string): AcceptorSet =>
  isRestart(plan)
    ? { ...sets[1], plan, epoch: limits.regions.restartEpochs, lineage: plan, restart: plan }
    : { ...sets[1], plan };

const joined: AcceptorReply = {
  type: "change",
  body: { type: "report", member: setDigest(sets[1].members), missing: nothingMissing, pointer: null },
};

/** The new acceptors answer at once. The choice reads only the latest answer, so the earlier ones are dropped. */
export function after(before: Operator, { state, send, chosen, result }: DriverStep): Operator {
  const sent = [...before.sent, ...send.filter(({ request }) => ["choose", "seal"].includes(request.body.type))];
  if (chosen !== null || result !== null) return { driver: null, sent, chosen: chosen?.plan ?? null };
  const [one, other] = send.filter(({ request }) => request.body.type === "inspect");
  if (one !== undefined && other !== undefined)
    return after(before, stepDriver(stepDriver(state, one, joined).state, other, joined));
  return { driver: { ...state, round: { ...state.round, answers: [] } }, sent, chosen: null };
}

export function choosingSuccessors({ plans, losses }: Bounds): Model<State> {
  const acceptors = new Numbered<Acceptor>();
  const operators = new Numbered<Operator>();
  const steps = new Map<string, readonly [acceptor: number, operator: number]>();

  const deliver = (to: number, from: number, at: number, call: DriverCall) =>
    cached(steps, `${to} ${from} ${at}`, () => {
      const [acceptor, operator] = [acceptors.at(to), operators.at(from)];
      const [storage, reply] = receive(acceptor.storage, call.request);
      const { body } = call.request;
      const hasAccepted = reply.type === "change" && reply.body.type === "voted" && reply.body.step.type === "accepted";
      const vote = hasAccepted && body.type === "choose" && body.step.type === "accept" ? body.step : null;
      const accepted = {
        ...acceptor.accepted,
        ...(vote && { [vote.ballot.round]: successorIn(vote.value).plan ?? "" }),
      };
      const answered = operator.driver === null ? operator : after(operator, stepDriver(operator.driver, call, reply));
      return [acceptors.numberOf({ ...acceptor, storage, accepted }), operators.numberOf(answered)] as const;
    });

  function* successors(state: State): Iterable<Successor<State>> {
    const toEmpty = state.acceptors.slice(0, losses).findIndex((number) => !acceptors.at(number).isEmptied);
    if (toEmpty >= 0) {
      const emptied = { ...acceptors.at(state.acceptors[toEmpty] ?? 0), storage: emptyStorage, isEmptied: true };
      const next = state.acceptors.with(toEmpty, acceptors.numberOf(emptied));
      yield { event: `${regions[toEmpty]} loses its storage`, state: { ...state, acceptors: next } };
    }
    for (const [index, from] of state.operators.entries()) {
      if (toEmpty >= 0 && isRestart(plans[index] ?? "")) continue;
      for (const [at, call] of operators.at(from).sent.entries()) {
        const to = regions.findIndex((region) => region === call.region);
        const [acceptor, operator] = deliver(state.acceptors[to] ?? 0, from, at, call);
        const next = { ...state, acceptors: state.acceptors.with(to, acceptor) };
        const event = `operator ${index}: ${call.tag}`;
        if (acceptor !== state.acceptors[to]) yield { event: `${event}, without its reply`, state: next };
        if (operator !== from) yield { event, state: { ...next, operators: state.operators.with(index, operator) } };
      }
    }
  }

  const chosenIn = (state: State): readonly string[] => {
    const votes = state.acceptors.flatMap((number) => Object.entries(acceptors.at(number).accepted));
    const byMajority = votes.filter(([round], at) => votes.findIndex(([other]) => other === round) < at);
    return [...new Set(byMajority.map(([, plan]) => plan))];
  };
  const namedIn = (state: State): readonly string[] => [
    ...state.acceptors.flatMap((number) => acceptors.at(number).storage.storedIdentity?.pointer?.plan ?? []),
    ...state.operators.flatMap((number) => operators.at(number).chosen ?? []),
  ];
  const start = (plan: string, at: number): number => {
    const first = startChoice(place, setOf(plan), ballot(at + 1, "p", "p"));
    return operators.numberOf(after({ driver: null, sent: [], chosen: null }, first));
  };
  return {
    initial: {
      acceptors: regions.map(() =>
        acceptors.numberOf({ storage: initialStorage(sets[0]), isEmptied: false, accepted: {} }),
      ),
      operators: plans.map(start),
    },
    successors,
    canonical: (state) => `${state.acceptors.join()} ${state.operators.join()}`,
    invariants: {
      "M1 one successor": (state) => losses > 1 || chosenIn(state).length <= 1,
      "M17 one restart": (state) => chosenIn(state).filter(isRestart).length <= 1,
      "M2 only a chosen set is named": (state) => namedIn(state).every((plan) => chosenIn(state).includes(plan)),
    },
    landmarks: {
      "the last plan wins": (state) => namedIn(state).includes(plans.at(-1) ?? ""),
      "the last operator completes the first plan": ({ operators: all }) =>
        operators.at(all.at(-1) ?? 0).chosen === plans[0],
    },
  };
}
