/**
 * Gateways with older and newer lists of regions initialize one namespace at once, with the real code. A call that has
 * failed, or whose round has ended, may still arrive at any later time.
 */
import { stepIdentity, type StoredIdentity } from "../../../../src/paxos/identity.ts";
import { startInitialization, stepInitialization } from "../../../../src/paxos/initialization.ts";
import type { Initialization, InitializationStep } from "../../../../src/paxos/initialization.ts";
import { setDigest } from "../../../../src/paxos/membership.ts";
import type { Identity } from "../../../../src/paxos/messages.ts";
import { namespace } from "../../../support/memory-acceptor.ts";
import type { Model, Successor } from "../explorer.ts";
import { cached, Numbered } from "./acceptors.ts";
import { listsIn, lookupResults } from "./lookups.ts";

export interface Bounds {
  /** One initialization for each of these values of `SYNOD_REGIONS`. Each letter is a region. */
  readonly gateways: readonly string[];
  /** How many calls fail. */
  readonly failures: number;
  /** The calls of each gateway arrive in the order in which it sends them, unless they fail. Otherwise in any order. */
  readonly inOrder: boolean;
}

type Call = InitializationStep["send"][number];

interface Gateway {
  /** Null once it has ended. */
  readonly search: Initialization | null;
  readonly pending: readonly number[];
  /** The digest of the set that it uses. */
  readonly set: string | null;
}

interface State {
  readonly acceptors: readonly number[];
  readonly gateways: readonly number[];
  /** The calls whose answers are ignored, in ascending order. One that changes nothing now never will, and is dropped. */
  readonly late: readonly number[];
  readonly failures: number;
}

export function initializingWithLists(bounds: Bounds): Model<State> {
  const regions = [...new Set(bounds.gateways.flatMap((text) => listsIn(text).flat()))].toSorted();
  const acceptors = new Numbered<StoredIdentity | null>();
  const gateways = new Numbered<Gateway>();
  const calls = new Numbered<Call>();
  const identities = new Numbered<Identity | null>();
  const noAnswer = identities.numberOf(null);

  function after(
    pending: readonly number[],
    { state, send, result }: InitializationStep,
  ): readonly [gateway: number, late: readonly number[]] {
    const sent = send.map((call) => calls.numberOf(call));
    if (result === null && sent.length === 0) return [gateways.numberOf({ search: state, pending, set: null }), []];
    if (result === null) return [gateways.numberOf({ search: state, pending: sent, set: null }), pending];
    const set = result.type === "initialized" ? setDigest(result.members) : null;
    return [gateways.numberOf({ search: null, pending: [], set }), [...pending, ...sent]];
  }

  const deliveries = new Map<string, readonly [acceptor: number, identity: number]>();
  const deliver = (all: readonly number[], call: number): readonly [all: readonly number[], identity: number] => {
    const { to: region, body } = calls.at(call);
    const at = regions.indexOf(region);
    const to = all[at] ?? 0;
    const [acceptor, answered] = cached(deliveries, `${to} ${call}`, () => {
      const { persist, identity } = stepIdentity(acceptors.at(to), { namespace, region }, body, region);
      return [persist === null ? to : acceptors.numberOf(persist), identities.numberOf(identity)] as const;
    });
    return [acceptor === to ? all : all.with(at, acceptor), answered];
  };
  const answers = new Map<string, ReturnType<typeof after>>();
  const answer = (from: number, call: number, identity: number) =>
    cached(answers, `${from} ${call} ${identity}`, () => {
      const { search, pending } = gateways.at(from);
      if (search === null) throw new Error("an ended gateway waits for no answer");
      return after(
        pending.filter((other) => other !== call),
        stepInitialization(search, calls.at(call).to, identities.at(identity)),
      );
    });
  const withLate = (state: State, more: readonly number[]): State => ({
    ...state,
    late: [...new Set([...state.late, ...more])]
      .filter((call) => deliver(state.acceptors, call)[0] !== state.acceptors)
      .toSorted((a, b) => a - b),
  });
  const describe = (call: number): string => `${calls.at(call).body.type} at ${calls.at(call).to}`;

  function* successors(state: State): Iterable<Successor<State>> {
    for (const call of state.late)
      yield {
        event: `a late ${describe(call)}`,
        state: withLate({ ...state, acceptors: deliver(state.acceptors, call)[0] }, []),
      };
    for (const [index, from] of state.gateways.entries()) {
      const { pending } = gateways.at(from);
      for (const call of bounds.inOrder ? pending.slice(0, 1) : pending) {
        const answered = (before: State, identity: number, more: readonly number[]): State => {
          const [gateway, late] = answer(from, call, identity);
          return withLate({ ...before, gateways: state.gateways.with(index, gateway) }, [...late, ...more]);
        };
        const [all, identity] = deliver(state.acceptors, call);
        const event = `gateway ${index}: ${describe(call)}`;
        yield { event, state: answered({ ...state, acceptors: all }, identity, []) };
        if (state.failures < bounds.failures)
          yield {
            event: `${event} fails`,
            state: answered({ ...state, failures: state.failures + 1 }, noAnswer, [call]),
          };
      }
    }
  }

  const usedIn = (state: State) => [...new Set(state.gateways.flatMap((number) => gateways.at(number).set ?? []))];
  const verdicts = new Map<string, boolean>();
  /** A write has reached a majority of the set, and so has opened it. */
  const isFound = (state: State): boolean =>
    cached(verdicts, state.acceptors.join(), () => {
      const identityIn = (region: string) => acceptors.at(state.acceptors[regions.indexOf(region)] ?? 0);
      const open = regions
        .map(identityIn)
        .flatMap((one) => (one?.open === true && one.members !== null ? [one.members] : []));
      const [members] = open;
      if (members === undefined || 2 * open.length <= members.length) return true;
      return bounds.gateways
        .flatMap((text) => lookupResults(listsIn(text), identityIn, { thorough: false, mayFail: true }))
        .every(
          (one) =>
            one.type === "unreachable" || (one.type === "initialized" && setDigest(one.members) === setDigest(members)),
        );
    });
  const start = (text: string): number => {
    const [newest = [], ...earlier] = listsIn(text);
    const first = startInitialization("initialize", "c", newest, false, earlier);
    return after([], first)[0];
  };
  const allUse = (text: string) => (state: State) => {
    const [list = []] = listsIn(text);
    const digest = list
      .toSorted()
      .map((region) => `${region}:${region}`)
      .join(".");
    return state.gateways.every((number) => gateways.at(number).set === digest);
  };
  return {
    initial: {
      acceptors: regions.map(() => acceptors.numberOf(null)),
      gateways: bounds.gateways.map(start),
      late: [],
      failures: 0,
    },
    successors,
    canonical: (state) => `${state.acceptors.join()} ${state.gateways.join()} ${state.late.join()} ${state.failures}`,
    invariants: {
      "M13 one first set": (state) => usedIn(state).length <= 1,
      "M13 every lookup finds a written namespace, or fails": isFound,
    },
    landmarks: Object.fromEntries(bounds.gateways.map((text) => [`all use the newest list of ${text}`, allUse(text)])),
  };
}
