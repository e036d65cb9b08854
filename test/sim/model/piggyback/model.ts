/**
 * New gateways propose for one decision with piggybacked prepares (F14), while the namespace is founded or its set is
 * changed, and while acceptors lose their storage. The regions are interchangeable, so a single loss always hits `c`.
 * The next set inherits in one step, because the models in `../change` check the handover.
 */
import { setDigest, type AcceptorSet } from "../../../../src/paxos/membership.ts";
import { sealedBy } from "../../../../src/paxos/identity.ts";
import type { Page } from "../../../../src/paxos/change/messages.ts";
import { assert } from "../../../../src/support/assert.ts";
import { emptyStorage, enrolledStorage, type AcceptorStorage } from "../../../support/memory-acceptor.ts";
import { Numbered, regions, theDecision } from "../change/acceptors.ts";
import type { Model, Successor } from "../explorer.ts";
import { PairCache, remember } from "../memo.ts";
import { handleRequest, inherit, membersNamed, seal, successorOf } from "./acceptors.ts";
import { listQueries, newGateway, receiveAnswer, receiveIdentity, useAnswers } from "./gateway.ts";
import type { Answer, Call, Gateway } from "./gateway.ts";

export interface Bounds {
  /** `founding` begins with empty acceptors. The others begin with an open set, which `change` may replace. */
  readonly during: "founding" | "use" | "change";
  /** In ascending order of their ballots. A `plain` gateway does not piggyback. A `misconfigured` one lacks a region. */
  readonly gateways: readonly ("new" | "plain" | "misconfigured")[];
  /** At any time, one acceptor is emptied or loses its votes and retires, or all are emptied. Or one was emptied `before`. */
  readonly loss?: "emptied" | "retired" | "all" | "before";
}

interface State {
  /** The original acceptors, and after the handover those of the next set. */
  readonly acceptors: readonly AcceptorStorage[];
  readonly gateways: readonly Gateway[];
  readonly hasLost: boolean;
  /** Each acceptor that has ever stored a set, as `digest region`. */
  readonly enrolled: readonly string[];
  /** Each vote that was ever cast, as `origin value ballot region`. */
  readonly votes: readonly string[];
}

type Reaction = (gateway: Gateway, call: Call, answer: Answer) => Gateway;

const adding = (list: readonly string[], item: string): readonly string[] =>
  list.includes(item) ? list : [...list, item].toSorted();
const storedSetOf = ({ storedIdentity }: AcceptorStorage): string | null =>
  storedIdentity?.members ? setDigest(storedIdentity.members) : null;

/** The chosen values, each as `origin value`. Only a second founding after the loss of everything has a new origin. */
function chosenIn({ votes }: State): readonly string[] {
  const ballots = votes.map((vote) => vote.split(" ").slice(0, 3).join(" "));
  const chosen = ballots.filter((ballot, at) => ballots.indexOf(ballot) < at);
  return [...new Set(chosen.map((ballot) => ballot.split(" ").slice(0, 2).join(" ")))];
}

/** Checks and records what an acceptor's step has changed. */
function observe(state: State, region: string, before: AcceptorStorage, after: AcceptorStorage): State {
  const set = storedSetOf(after);
  if (after === before || set === null) return state;
  const enrolled = adding(state.enrolled, `${set} ${region}`);
  const promises = [before, after].map(({ subjectStates }) => JSON.stringify(subjectStates[theDecision]?.promised));
  if (promises[0] !== promises[1]) {
    const own = before.storedIdentity;
    assert(sealedBy(own) === null, "M3 a sealed acceptor promises nothing");
    assert(own?.retired === null, "F5 a retired acceptor promises nothing");
    const isStoredByAll = own.set !== undefined || regions.every((one) => enrolled.includes(`${set} ${one}`));
    assert(isStoredByAll, "F3 an acceptor promises only after all have stored its set");
  }
  const [vote] = after.votes[theDecision] ?? [];
  if (vote === undefined || vote.inherited === true) return { ...state, enrolled };
  const origin = after.storedIdentity?.set?.origin ?? set;
  const ballot = `${set}/${vote.ballot.proposer}`;
  return { ...state, enrolled, votes: adding(state.votes, `${origin} ${vote.value} ${ballot} ${region}`) };
}

export function piggybacking({ during, gateways, loss }: Bounds): Model<State> {
  // Equal values become one object, so that each step of an acceptor or a gateway is computed once.
  const numbered = new Numbered<object>();
  const numbers = new WeakMap<object, number>();
  const numberOf = (value: object): number => remember(numbers, value, () => numbered.numberOf(value));
  const shared = <Value extends object>(value: Value): Value => numbered.at(numberOf(value)) as Value;
  const turns = new PairCache<AcceptorStorage, string, readonly [AcceptorStorage, Answer]>();
  const reactions = new PairCache<Gateway, string, Gateway>();
  const queries = new WeakMap<Gateway, readonly Call[]>();
  const moves = new WeakMap<Gateway, readonly (readonly [string, Gateway])[]>();
  const seals = new WeakMap<AcceptorStorage, ReturnType<typeof seal>>();

  const members = membersNamed("");
  const next: AcceptorSet = successorOf(members);

  /** @returns null if the acceptor does not exist yet. */
  function deliver(state: State, call: Call): readonly [State, Answer] | null {
    const at = call.epoch * regions.length + regions.findIndex((region) => region === call.region);
    const before = state.acceptors[at];
    if (before === undefined) return null;
    const fresh = call.region + (state.hasLost ? "-again" : "");
    const [after, answer] = turns.remember(before, `${numberOf(call)} ${fresh}`, () => {
      const [storage, reply] = handleRequest(before, call.request, fresh);
      return [shared(storage), shared({ reply, storedSet: storedSetOf(storage) })];
    });
    return [observe({ ...state, acceptors: state.acceptors.with(at, after) }, call.region, before, after), answer];
  }

  const queriesOf = (gateway: Gateway): readonly Call[] => remember(queries, gateway, () => listQueries(gateway));
  const reactOnce = (gateway: Gateway, call: Call, answer: Answer, react: Reaction): Gateway =>
    reactions.remember(gateway, `${numberOf(call)} ${numberOf(answer)}`, () => shared(react(gateway, call, answer)));

  /** A plain query changes no acceptor, so the model does not keep its answers. */
  function askAllAtOnce(state: State, gateway: Gateway): Gateway {
    let informed = gateway;
    for (const call of queriesOf(gateway)) {
      const [, answer] = deliver(state, call) ?? [];
      if (answer !== undefined) informed = reactOnce(informed, call, answer, receiveIdentity);
    }
    return informed;
  }

  function* stepsOfGateway(state: State, gateway: Gateway, at: number): Iterable<Successor<State>> {
    const having = (from: State, changed: Gateway): State => ({ ...from, gateways: from.gateways.with(at, changed) });
    function* arrivals(calls: readonly Call[], react: Reaction): Iterable<Successor<State>> {
      for (const call of calls) {
        const delivered = deliver(state, call);
        if (delivered === null) continue;
        const [after, answer] = delivered;
        const changed = reactOnce(gateway, call, answer, react);
        const event = `${call.region}${call.epoch} gets ${call.request.body.type} from ${gateway.name}`;
        yield { event, state: having(after, changed) };
      }
    }
    if (gateway.piggybacks) yield* arrivals(queriesOf(gateway), receiveIdentity);
    yield* arrivals(gateway.awaited, receiveAnswer);
    yield* arrivals(gateway.sent, () => gateway);
    const informed =
      gateway.piggybacks || gateway.phase.type !== "identifying" ? gateway : askAllAtOnce(state, gateway);
    const own = remember(moves, informed, () =>
      [...useAnswers(informed)].map(([event, one]) => [event, shared(one)] as const),
    );
    for (const [event, changed] of own) yield { event, state: having(state, changed) };
  }

  function* stepsOfChange(state: State): Iterable<Successor<State>> {
    const { acceptors } = state;
    const pages = new Map<string, Page>();
    for (const [at, region] of regions.entries()) {
      const before = acceptors[at] ?? emptyStorage;
      const [sealed, page] = remember(seals, before, () => seal(before, region, next));
      if (sealedBy(before.storedIdentity) === null)
        yield { event: `${region} is sealed`, state: { ...state, acceptors: acceptors.with(at, shared(sealed)) } };
      else if (page !== null) pages.set(region, page);
    }
    for (const absent of acceptors.length === regions.length ? regions : []) {
      const read = [...pages].flatMap(([region, page]) => (region === absent ? [] : [page]));
      if (read.length < 2) continue;
      const heirs = regions.map((region) => shared(inherit(region, next, read)));
      yield {
        event: `the next set inherits without ${absent}`,
        state: { ...state, acceptors: [...acceptors, ...heirs] },
      };
    }
  }

  function lose(acceptors: readonly AcceptorStorage[]): readonly AcceptorStorage[] {
    if (loss === "all") return acceptors.map(() => emptyStorage);
    const own = acceptors[2]?.storedIdentity ?? null;
    const storedIdentity = loss === "retired" && own !== null ? { ...own, retired: "restored" } : null;
    return acceptors.with(2, shared({ ...emptyStorage, storedIdentity }));
  }

  const isFounded = during !== "founding";
  const hasRival = gateways.length > 1;
  const original = regions.map((region) => shared(isFounded ? enrolledStorage(members, region) : emptyStorage));
  const votesIn = (state: State, digest: string): boolean => state.votes.some((vote) => vote.includes(` ${digest}/`));
  return {
    initial: {
      acceptors: loss === "before" ? lose(original) : original,
      gateways: gateways.map((kind, at) =>
        shared(newGateway(`g${at}`, kind === "misconfigured" ? ["a", "b"] : regions, kind !== "plain")),
      ),
      hasLost: loss === "before",
      enrolled: isFounded ? regions.map((region) => `${setDigest(members)} ${region}`) : [],
      votes: [],
    },
    *successors(state) {
      for (const [at, gateway] of state.gateways.entries()) yield* stepsOfGateway(state, gateway, at);
      if (during === "change") yield* stepsOfChange(state);
      if (loss !== undefined && !state.hasLost)
        yield {
          event: `storage is lost: ${loss}`,
          state: { ...state, acceptors: lose(state.acceptors), hasLost: true },
        };
    },
    canonical: (state) =>
      [state.acceptors.map(numberOf), state.gateways.map(numberOf), state.hasLost, state.enrolled, state.votes].join(
        ";",
      ),
    invariants: {
      "C2 one value": (state) => {
        const origins = chosenIn(state).map((chosen) => chosen.split(" ")[0]);
        return new Set(origins).size === origins.length;
      },
    },
    landmarks: {
      "a value is chosen": (state) => chosenIn(state).length > 0,
      ...(gateways.includes("new") &&
        (isFounded || hasRival) && {
          "a piggybacked promise counts": (state) =>
            state.gateways.some(({ phase, answers }) => phase.type === "preparing" && Object.keys(answers).length > 0),
        }),
      ...(during === "change" &&
        hasRival && {
          "both sets vote": (state) => votesIn(state, setDigest(members)) && votesIn(state, setDigest(next.members)),
        }),
      ...(loss === "all" && {
        "a second first set votes": (state) => votesIn(state, setDigest(membersNamed("-again"))),
      }),
    },
  };
}
