/**
 * One set of three acceptors has chosen the plan `b`, whose seal may arrive at any time. Real drivers try to replace it
 * and to keep it. Every call stays in the network for ever, as in `choice.ts`.
 */
import { slot } from "../../../../src/support/brand.ts";
import { ballot } from "../../../../src/paxos/ballot.ts";
import { successorIn } from "../../../../src/paxos/change/choice.ts";
import { startChoice, startHandover, startKeeping, stepDriver } from "../../../../src/paxos/change/driver.ts";
import type { DriverCall, DriverStep } from "../../../../src/paxos/change/driver.ts";
import type { AcceptorSet } from "../../../../src/paxos/membership.ts";
import { SUCCESSOR } from "../../../../src/paxos/messages.ts";
import { persist, type AcceptorStorage } from "../../../support/memory-acceptor.ts";
import type { Model, Successor } from "../explorer.ts";
import { cached, initialStorage, Numbered, receive, regions, sets } from "./acceptors.ts";
import { after, place, type Operator } from "./choice.ts";

const plans = {
  b: { ...sets[1], plan: "b" },
  c: { ...sets[1], plan: "c", epoch: 2 },
  x: { ...sets[1], plan: "x", epoch: 2 },
  d: { ...sets[1], plan: "d", epoch: 3 },
} satisfies Record<string, AcceptorSet>;

const starts = {
  "c for b": (round) => startChoice(place, plans.c, ballot(round, "p", "p"), plans.b),
  "x for b": (round) => startChoice(place, plans.x, ballot(round, "p", "p"), plans.b),
  "d for c": (round) => startChoice(place, plans.d, ballot(round, "p", "p"), plans.c),
  "keep b": (round) => startKeeping(place, { set: plans.b, round: round - 1 }, "p"),
} satisfies Record<string, (round: number) => DriverStep>;

export interface Bounds {
  /** One attempt for each, in the order of their ballots. `d for c` waits until `c` is chosen. */
  readonly drivers: readonly (keyof typeof starts)[];
}

interface Acceptor {
  readonly storage: AcceptorStorage;
  /** By the doubted plan and the round: the plan that it has accepted. */
  readonly accepted: Readonly<Record<string, string>>;
  /** The plans to which it has handed a page. */
  readonly pages: readonly string[];
}

interface State {
  readonly acceptors: readonly number[];
  readonly operators: readonly number[];
}

function answer(before: Acceptor, { request }: DriverCall) {
  const [storage, reply] = receive(before.storage, request);
  const [{ body }, said] = [request, reply.type === "change" ? reply.body : null];
  let { accepted, pages } = before;
  if (body.type === "seal" && said?.type === "page") pages = [...new Set([...pages, body.set.plan ?? ""])].toSorted();
  if (
    body.type === "choose" &&
    body.step.type === "accept" &&
    said?.type === "voted" &&
    said.step.type === "accepted"
  ) {
    const plan = successorIn(body.step.value).plan ?? "";
    if (body.doubted !== undefined)
      accepted = { ...accepted, [`${body.doubted.plan} ${body.step.ballot.round}`]: plan };
  }
  return [{ storage, accepted, pages }, reply] as const;
}

const twice = (items: readonly string[]): readonly string[] => [
  ...new Set(items.filter((item, at) => items.indexOf(item) < at)),
];
/** The plans that can inherit, and so can vote. */
const openable = (group: readonly Acceptor[]): readonly string[] => twice(group.flatMap(({ pages }) => pages));
/** Each decision as the doubted plan and the chosen one. */
const decided = (group: readonly Acceptor[]): readonly string[] => {
  const votes = group.flatMap(({ accepted }) => Object.entries(accepted).map((vote) => vote.join(" ")));
  return [...new Set(twice(votes).map((vote) => vote.replace(/ \d+ /, "")))];
};

/** Whether a replica that follows `b` gets the pages of a majority for some plan, without this acceptor. */
function canGoOn(group: readonly Acceptor[], silent: number): boolean {
  const now = [...group];
  const run = (first: DriverStep): void => {
    let { state } = first;
    const calls = [...first.send];
    for (const call of calls) {
      const at = regions.findIndex((region) => region === call.region);
      const acceptor = at === silent || call.plan !== null ? undefined : now[at];
      const [next, reply] = acceptor === undefined ? [undefined, null] : answer(acceptor, call);
      if (next !== undefined) now[at] = next;
      const step = stepDriver(state, call, reply);
      ({ state } = step);
      calls.push(...step.send);
      if (step.result?.type === "superseded") run(startHandover(place, step.result.set));
      if (step.result?.type === "stalled" && step.result.doubt !== undefined && first.state.task.type === "handover")
        run(startKeeping(place, { ...step.result.doubt, round: 99 }, "p"));
    }
  };
  run(startHandover(place, plans.b));
  return openable(now.filter((_, at) => at !== silent)).length === 1;
}

export function replacingLostPlans({ drivers }: Bounds): Model<State> {
  const acceptors = new Numbered<Acceptor>();
  const operators = new Numbered<Operator>();
  const steps = new Map<string, readonly [acceptor: number, operator: number]>();
  const deliver = (to: number, from: number, at: number, call: DriverCall) =>
    cached(steps, `${to} ${from} ${at}`, () => {
      const [operator, [acceptor, reply]] = [operators.at(from), answer(acceptors.at(to), call)];
      const answered = operator.driver === null ? operator : after(operator, stepDriver(operator.driver, call, reply));
      return [acceptors.numberOf(acceptor), operators.numberOf(answered)] as const;
    });
  const known = new Map<string, { decided: readonly string[]; openable: readonly string[]; goesOn: boolean }>();
  const factsOf = (state: State) =>
    cached(known, state.acceptors.toSorted((a, b) => a - b).join(), () => {
      const group = state.acceptors.map((number) => acceptors.at(number));
      const goesOn = regions.every((_, silent) => canGoOn(group, silent));
      return { decided: decided(group), openable: openable(group), goesOn };
    });

  function* successors(state: State): Iterable<Successor<State>> {
    for (const [index, from] of state.operators.entries()) {
      if (drivers[index] === "d for c" && !factsOf(state).decided.includes("bc")) continue;
      for (const [at, call] of operators.at(from).sent.entries()) {
        const to = regions.findIndex((region) => region === call.region);
        const [acceptor, operator] = deliver(state.acceptors[to] ?? 0, from, at, call);
        const next = { ...state, acceptors: state.acceptors.with(to, acceptor) };
        const event = `${drivers[index] ?? "the seal for b"}: ${call.tag}`;
        if (acceptor !== state.acceptors[to]) yield { event: `${event}, without its reply`, state: next };
        if (operator !== from) yield { event, state: { ...next, operators: state.operators.with(index, operator) } };
      }
    }
  }

  const vote = { slot: slot(1), ballot: ballot(1, "a", "a"), value: JSON.stringify(plans.b) };
  const storage = persist(initialStorage(sets[0]), null, [
    { type: "promised", subject: SUCCESSOR, ballot: vote.ballot },
    { type: "voted", subject: SUCCESSOR, vote },
  ]);
  const seals = startHandover(place, plans.b).send.filter(({ request }) => request.body.type === "seal");
  const idle: Operator = { driver: null, sent: [], chosen: null };
  const namedIn = (state: State) => state.operators.flatMap((number) => operators.at(number).chosen ?? []);
  return {
    initial: {
      acceptors: regions.map(() =>
        acceptors.numberOf({ storage: { ...storage, counter: 0 }, accepted: {}, pages: [] }),
      ),
      operators: [...drivers.map((name, at) => after(idle, starts[name](at + 1))), { ...idle, sent: seals }].map(
        (one) => operators.numberOf(one),
      ),
    },
    successors,
    canonical: (state) => `${state.acceptors.join()} ${state.operators.join()}`,
    invariants: {
      "M27 one decision about a plan": (state) => twice(factsOf(state).decided.map(([plan = ""]) => plan)).length === 0,
      "M28 a replaced plan never inherits": (state) =>
        factsOf(state).decided.every(([plan = "", by]) => by === plan || !factsOf(state).openable.includes(plan)),
      "M28 at most one plan inherits": (state) => factsOf(state).openable.length <= 1,
      "M2 only a chosen set is named": (state) =>
        namedIn(state).every((plan) => plan === "b" || factsOf(state).decided.some(([, by]) => by === plan)),
      "M28 any majority can go on": (state) => factsOf(state).goesOn,
    },
    landmarks: {
      "the plan stays against an operator": (state) => factsOf(state).decided.includes("bb"),
      "another plan inherits although an acceptor was sealed for the first": (state) =>
        factsOf(state).openable.some((plan) => plan !== "b") &&
        state.acceptors.some((number) => acceptors.at(number).pages.includes("b")),
    },
  };
}
