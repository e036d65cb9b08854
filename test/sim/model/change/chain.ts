/**
 * Two whole changes, from the plan to the deletion of the old votes, with the real driver and real acceptors. One driver
 * runs at a time. Its calls arrive in the order in which it sends them, but a new round overtakes the rest of the last one.
 * Any call may fail, with or without its effect, and the driver may die after any call. Regions lose their storage between
 * two drivers.
 */
import { slot } from "../../../../src/support/brand.ts";
import { ballot } from "../../../../src/paxos/ballot.ts";
import { successorIn } from "../../../../src/paxos/change/choice.ts";
import { startChoice, startHandover, startPlan, stepDriver } from "../../../../src/paxos/change/driver.ts";
import type { Driver, DriverCall, DriverStep } from "../../../../src/paxos/change/driver.ts";
import { isComplete } from "../../../../src/paxos/change/pages.ts";
import { regionsOf } from "../../../../src/paxos/change/task.ts";
import { latestOf, type AcceptorSet } from "../../../../src/paxos/membership.ts";
import { LOG, type AcceptorReply } from "../../../../src/paxos/messages.ts";
import { emptyStorage, enrolledStorage, persist, type AcceptorStorage } from "../../../support/memory-acceptor.ts";
import type { Model, Successor } from "../explorer.ts";
import { cached, Numbered, receive, sets } from "./acceptors.ts";
import { place } from "./choice.ts";
import { listsIn, lookupResults } from "./lookups.ts";

export interface Bounds {
  /** The regions of the second and the third set. Those of the first are `abc`. */
  readonly regions: readonly [string, string];
  /** Failed calls and dead drivers together. Each allows one more driver. */
  readonly faults: number;
  /** How often a region loses its storage. No set that is still needed loses two acceptors. */
  readonly losses: number;
}

/** An object, with what has ever been true of it. */
interface Held {
  readonly storage: AcceptorStorage;
  readonly stage: (typeof stages)[number];
  /** The successors that it has accepted. */
  readonly accepted: readonly AcceptorSet[];
  readonly isLost: boolean;
}
const stages = ["unused", "joined", "open", "complete"] as const;

interface Run {
  /** Null once it has ended. Its last calls may still be under way. */
  readonly driver: Driver | null;
  readonly calls: readonly DriverCall[];
  readonly round: number;
}

/** By `region/plan`. */
type Objects = Readonly<Record<string, number>>;

interface State {
  readonly objects: number;
  readonly run: number;
  readonly drivers: number;
  readonly faults: number;
  readonly losses: number;
}

const [first] = sets;
const nameOf = (region: string, plan: string | null): string => `${region}/${plan ?? ""}`;
const unused: Held = { storage: emptyStorage, stage: "unused", accepted: [], isLost: false };
const planFloor = slot(1);
const chosenSlots = [1, 2, 3];

/** `a` and `b` have chosen three slots, of which `a` has trimmed two. `c` has missed them. */
function firstObject(region: string): Held {
  const under = ballot(1, "p", "p");
  const votes = chosenSlots.map(
    (at) => ({ type: "voted", subject: LOG, vote: { slot: slot(at), ballot: under, value: "v" } }) as const,
  );
  const trimmed = region === "a" ? [{ type: "trimmed", floor: slot(2) } as const] : [];
  const changes =
    region === "c" ? [] : [{ type: "promised", subject: LOG, ballot: under } as const, ...votes, ...trimmed];
  return {
    ...unused,
    stage: "complete",
    storage: { ...persist(enrolledStorage(first.members, region), null, changes), counter: 0 },
  };
}

function answer(before: Held, { region, plan, request }: DriverCall): readonly [Held, AcceptorReply] {
  const [storage, reply] = receive(before.storage, request, `${region}${plan}`);
  const [{ body }, { missing, pointer } = {}] = [request, storage.storedIdentity ?? undefined];
  if ((pointer?.epoch ?? -1) < (before.storage.storedIdentity?.pointer?.epoch ?? -1))
    throw new Error("M10, M14: a pointer was deleted, or has moved to an earlier set");
  const stage =
    missing === undefined ? before.stage : isComplete(missing) ? "complete" : missing.log === null ? "open" : "joined";
  const hasAccepted = reply.type === "change" && reply.body.type === "voted" && reply.body.step.type === "accepted";
  const vote =
    hasAccepted && body.type === "choose" && body.step.type === "accept" ? [successorIn(body.step.value)] : [];
  return [{ ...before, storage, stage, accepted: [...before.accepted, ...vote] }, reply];
}

function after({ calls, round }: Run, { state, send, result }: DriverStep): Run {
  if (result?.type === "prepared")
    return after({ driver: null, calls: [], round }, startChoice(place, result.set, ballot(round, "p", "p")));
  return { driver: result === null ? state : null, calls: [...send, ...calls], round };
}

export function changingTwice(bounds: Bounds): Model<State> {
  const helds = new Numbered<Held>();
  const groups = new Numbered<Objects>();
  const runs = new Numbered<Run>();
  const replies = new Numbered<AcceptorReply | null>();
  const [noReply, idle] = [replies.numberOf(null), runs.numberOf({ driver: null, calls: [], round: 0 })];
  const numbered = (run: Run): number => (run.calls.length === 0 ? idle : runs.numberOf(run));
  const empty = helds.numberOf(unused);

  const [deliveries, steps, edits] = [
    new Map<string, readonly [number, number]>(),
    new Map<string, number>(),
    new Map<string, number>(),
  ];
  /** Delivers the run's next call. */
  const deliver = (objects: number, run: number, call: DriverCall): readonly [objects: number, reply: number] => {
    const name = nameOf(call.region, call.plan);
    const before = groups.at(objects)[name] ?? empty;
    const [held, reply] = cached(deliveries, `${before} ${run}`, () => {
      const [next, said] = answer(helds.at(before), call);
      return [helds.numberOf(next), replies.numberOf(said)] as const;
    });
    if (held === before) return [objects, reply];
    return [
      cached(edits, `${objects} ${name} ${held}`, () => groups.numberOf({ ...groups.at(objects), [name]: held })),
      reply,
    ];
  };
  const step = (number: number, reply: number): number =>
    cached(steps, `${number} ${reply}`, () => {
      const {
        driver,
        calls: [call, ...calls],
        round,
      } = runs.at(number);
      const rest = { driver, calls, round };
      return numbered(
        driver === null || call === undefined ? rest : after(rest, stepDriver(driver, call, replies.at(reply))),
      );
    });
  const begun = (round: number, start: DriverStep): number =>
    numbered(after({ driver: null, calls: [], round }, start));

  const views = new Map<string, View>();
  const viewOf = (objects: number): View =>
    cached(views, String(objects), () =>
      viewOver(new Map(Object.entries(groups.at(objects)).map(([name, held]) => [name, helds.at(held)]))),
    );

  function* between(state: State): Iterable<Successor<State>> {
    const { named, open, all, proposed } = viewOf(state.objects);
    const round = state.drivers + 1;
    if (state.drivers < 2 + state.faults) {
      const next = { ...state, drivers: round };
      const [regions] = bounds.regions.slice(named.epoch).flatMap(listsIn);
      const plan = regions && { from: named, regions, plan: `p${round}`, floor: planFloor, restart: null };
      if (plan)
        yield {
          event: `a plan for epoch ${named.epoch + 1}`,
          state: { ...next, run: begun(round, startPlan(place, plan)) },
        };
      if (named.epoch > 0)
        yield {
          event: `a handover to epoch ${named.epoch}`,
          state: { ...next, run: begun(0, startHandover(place, named)) },
        };
    }
    const needed = [open, ...proposed.filter(({ epoch }) => epoch > open.epoch)];
    const hasLoss = needed.some((set) =>
      regionsOf(set).some((region) => all.get(nameOf(region, set.plan))?.isLost === true),
    );
    if (state.losses >= bounds.losses || hasLoss) return;
    for (const region of regionsOf(open)) {
      const lost = [...all]
        .filter(([name]) => name.startsWith(region))
        .map(([name, held]) => [name, helds.numberOf({ ...held, storage: emptyStorage, isLost: true })] as const);
      const objects = groups.numberOf({ ...groups.at(state.objects), ...Object.fromEntries(lost) });
      yield { event: `${region} loses its storage`, state: { ...state, objects, losses: state.losses + 1 } };
    }
  }

  function* successors(state: State): Iterable<Successor<State>> {
    const [call] = runs.at(state.run).calls;
    if (call === undefined) {
      yield* between(state);
      return;
    }
    const [objects, reply] = deliver(state.objects, state.run, call);
    const event = `${call.request.body.type} at ${nameOf(call.region, call.plan)}`;
    yield { event, state: { ...state, objects, run: step(state.run, reply) } };
    if (state.faults >= bounds.faults) return;
    const failed = { ...state, run: step(state.run, noReply), faults: state.faults + 1 };
    yield { event: `${event} is lost`, state: failed };
    yield { event: `${event} loses its reply`, state: { ...failed, objects } };
    yield { event: "the driver dies", state: { ...failed, run: idle } };
  }

  const verdicts = new Map<string, boolean>();
  /** Whether a handover that a region does not answer reaches all other acceptors of the latest named set. */
  const completes = (from: number, down: string): boolean => {
    const { named } = viewOf(from);
    let [objects, run] = [
      from,
      cached(steps, `handover ${JSON.stringify(named)}`, () => begun(0, startHandover(place, named))),
    ];
    for (let [call] = runs.at(run).calls; call !== undefined; [call] = runs.at(run).calls) {
      const [next, reply] = call.region === down ? [objects, noReply] : deliver(objects, run, call);
      [objects, run] = [next, step(run, reply)];
    }
    const stageIn = (region: string) => helds.at(groups.at(objects)[nameOf(region, named.plan)] ?? empty).stage;
    return regionsOf(named).every((region) => region === down || stageIn(region) === "complete");
  };
  const isCompletable = ({ objects, run, losses }: State): boolean =>
    run !== idle ||
    losses > 0 ||
    viewOf(objects).named.epoch === 0 ||
    cached(verdicts, `handover ${objects}`, () => ["none", "a", "b", "c"].every((down) => completes(objects, down)));
  const lookups = (
    state: State,
    mayFail: boolean,
    holds: (epoch: number | string, open: number) => boolean,
  ): boolean => {
    const { open, all } = viewOf(state.objects);
    const identityIn = (region: string) => all.get(nameOf(region, null))?.storage.storedIdentity ?? null;
    const lists = listsIn([...new Set([regionsOf(open).join(""), "abc"])].join(";"));
    const known = lists.flat().map((region) => {
      const { pointer, members = null } = identityIn(region) ?? {};
      return pointer?.epoch ?? (members === null ? "empty" : "member");
    });
    return cached(verdicts, `${mayFail} ${open.epoch} ${known.join()}`, () =>
      lookupResults(lists, identityIn, { thorough: true, mayFail }).every((one) =>
        holds(one.type === "initialized" ? one.set.epoch : one.type, open.epoch),
      ),
    );
  };

  const initial = Object.fromEntries(
    regionsOf(first).map((region) => [nameOf(region, null), helds.numberOf(firstObject(region))]),
  );
  return {
    initial: { objects: groups.numberOf(initial), run: idle, drivers: 0, faults: 0, losses: 0 },
    successors,
    canonical: ({ objects, run, drivers, faults, losses }) => `${objects} ${run} ${drivers} ${faults} ${losses}`,
    invariants: {
      "M9 all have joined a proposed set": ({ objects }) => viewOf(objects).haveJoined,
      "M10 no needed vote is deleted": ({ objects }) => viewOf(objects).keepsVotes,
      "M9 a majority of each set completes a handover": isCompletable,
      "M11 a chosen slot is inherited, or lies below the floor": ({ objects }) => viewOf(objects).continuesSlots,
      "M14 no lookup takes the namespace for unused": (state) =>
        lookups(state, true, (found) => found !== "uninitialized"),
      "M14 a lookup that all regions answer finds the open set": (state) =>
        lookups(state, false, (found, open) => typeof found === "number" && found >= open),
    },
    landmarks: {
      "the third set opens after all faults and losses": (state) =>
        viewOf(state.objects).open.epoch === 2 && state.faults === bounds.faults && state.losses === bounds.losses,
      "votes are deleted": ({ objects }) =>
        [...viewOf(objects).all.values()].some(({ storage }) => storage.storedIdentity?.discarded === true),
    },
  };
}

type View = ReturnType<typeof viewOver>;

function viewOver(all: ReadonlyMap<string, Held>) {
  const objects = [...all.values()];
  const proposed = objects.flatMap(({ accepted }) => accepted);
  const named = latestOf(
    first,
    objects.flatMap(({ storage }) => storage.storedIdentity?.pointer ?? []),
  );
  const having = (set: AcceptorSet, least: Held["stage"]): number =>
    regionsOf(set).filter(
      (region) => stages.indexOf(all.get(nameOf(region, set.plan))?.stage ?? "unused") >= stages.indexOf(least),
    ).length;
  const mayDiscard = (epoch: number): boolean =>
    proposed.some(
      (set) => having(set, "complete") >= (set.epoch === epoch + 1 ? 3 : set.epoch === epoch + 2 ? 2 : Infinity),
    );
  const continues = ({ storedIdentity, subjectStates, votes }: AcceptorStorage): boolean => {
    if (storedIdentity?.missing?.log !== null || storedIdentity.discarded === true) return true;
    const floor = subjectStates[LOG]?.floor ?? 0;
    return (
      floor >= planFloor &&
      chosenSlots.every((at) => at <= floor || votes[LOG]?.some((vote) => vote.slot === at) === true)
    );
  };
  return {
    all,
    proposed,
    /** The latest set that a pointer names, and the latest of which a majority has inherited the log. */
    named,
    open: latestOf(
      first,
      proposed.filter((set) => having(set, "open") >= 2),
    ),
    haveJoined: proposed.every((set) => having(set, "joined") === 3),
    keepsVotes: objects.every(
      ({ storage: { storedIdentity: stored } }) => stored?.discarded !== true || mayDiscard(stored.set?.epoch ?? 0),
    ),
    continuesSlots: objects.every(({ storage }) => continues(storage)),
  };
}
