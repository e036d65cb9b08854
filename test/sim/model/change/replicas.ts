/**
 * The replicas of one change, from `abc` to `cde`. A replica is only the last slot that it has applied, and the old
 * leader's floor is any slot that a majority has applied (L5). The gateway's verdicts are those of the real
 * `loadReplicas`, `floorOf` and `replicasBelow`, for every selection of silent replicas. Answers may be outdated by the
 * time of the seal.
 */
import { revision, slot, type Slot } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import { membersOf, type AcceptorSet } from "../../../../src/paxos/membership.ts";
import { encodeClientReply } from "../../../../src/wire/client-codec.ts";
import type { RequestContext } from "../../../../workers/context.ts";
import { floorOf, loadReplicas, replicasBelow, tellReplicas } from "../../../../workers/features/regions/replicas.ts";
import { contextWith } from "../../../support/gateway/context.ts";
import { details, voter } from "../../../support/gateway/status.ts";
import type { Model, Successor } from "../explorer.ts";
import { sets } from "./acceptors.ts";

export interface Bounds {
  readonly slots: number;
}

interface State {
  /** In the order of `regions`. */
  readonly applied: readonly number[];
  /** The floor of the old acceptors, and after the seal that of the new ones. */
  readonly floor: number;
  readonly stage: "working" | "planned" | "sealed" | "done";
  readonly planFloor: number;
  /** What the old replicas that answered had applied when the plan was made. */
  readonly target: number;
}

const regions = ["a", "b", "c", "d", "e"];
const [old, planned] = [regions.slice(0, 3), regions.slice(2)];
const nextSet = (floor: number): AcceptorSet => ({
  ...sets[1],
  members: membersOf(planned.map((region) => ({ region, incarnation: region }))),
  floor: slot(floor),
});

/** Null: the replica is silent. */
type Answers = readonly (number | null)[];

const combinations = <Item>([first, ...rest]: readonly (readonly Item[])[]): readonly (readonly Item[])[] =>
  first === undefined ? [[]] : combinations(rest).flatMap((others) => first.map((item) => [item, ...others]));

/** A gateway whose replicas give these answers, and whose first pause uses up the time for loading. */
function gatewayWith(answers: Answers, floor: number): RequestContext {
  const context = contextWith(async (port, { region }) => {
    const acceptor = { ...voter, dataCentre: region, counter: 0, floor, highest: floor };
    if (port === "acceptor-status") return JSON.stringify(acceptor);
    const applied = answers[regions.indexOf(region)] ?? null;
    if (applied === null) return null;
    const idle = { leading: false, leader: null, waiting: 0, halted: null, digest: null, details };
    const status = { region, applied: slot(applied), revision: revision(1), logTime: 0, firstKept: slot(1), ...idle };
    return encodeClientReply({ type: "status", status }, null);
  });
  let now = 0;
  const after: RequestContext["after"] = (_, then) => {
    now += limits.regions.loadingWaitMs;
    queueMicrotask(then);
    return () => undefined;
  };
  return { ...context, now: () => now, after };
}

export async function movingReplicas({ slots }: Bounds): Promise<Model<State>> {
  const numbers = Array.from({ length: slots + 1 }, (_, at) => at);
  const [planFloors, ends] = [new Map<string, Slot>(), new Set<string>()];
  for (const answers of combinations(regions.map(() => [null, ...numbers]))) {
    const readiness = await loadReplicas(gatewayWith(answers, 0), sets[0], planned);
    if (readiness.type === "ready") planFloors.set(answers.join(), readiness.floor);
  }
  for (const answers of combinations(
    regions.map((region) => (planned.includes(region) ? [null, ...numbers] : [null])),
  )) {
    for (const [planFloor = 0, floor = 0] of combinations([numbers, numbers])) {
      const [context, set] = [gatewayWith(answers, floor), nextSet(planFloor)];
      const lacking = await replicasBelow(context, set, await floorOf(context, set), await tellReplicas(context, set));
      if (lacking.length === 0) ends.add(`${answers.slice(2).join()} ${planFloor} ${floor}`);
    }
  }

  const having = ({ applied }: State, some: readonly string[], least: number): number =>
    some.filter((region) => (applied[regions.indexOf(region)] ?? 0) >= least).length;

  function* successors(state: State): Iterable<Successor<State>> {
    const { applied, floor, stage, planFloor } = state;
    if (stage === "done") return;
    for (const [at, last] of applied.entries())
      if (last < slots)
        yield { event: `${regions[at]} applies a slot`, state: { ...state, applied: applied.with(at, last + 1) } };
    // A leader may not know of the plan, or the plan may have been left lying.
    if (stage !== "sealed" && having(state, old, floor + 1) >= 2)
      yield { event: "the floor rises", state: { ...state, floor: floor + 1 } };
    if (stage === "planned")
      yield { event: "the seal", state: { ...state, stage: "sealed", floor: Math.max(floor, planFloor) } };
    for (const answers of combinations(applied.map((last) => [last, null]))) {
      const ready = stage === "working" ? planFloors.get(answers.join()) : undefined;
      const target = Math.max(...answers.slice(0, 3).map((last) => last ?? 0));
      if (ready !== undefined)
        yield {
          event: `a plan after the answers ${answers.join()}`,
          state: { ...state, stage: "planned", planFloor: ready, target },
        };
      if (stage === "sealed" && ends.has(`${answers.slice(2).join()} ${planFloor} ${floor}`))
        yield { event: `done after the answers ${answers.join()}`, state: { ...state, stage: "done" } };
    }
  }

  return {
    initial: { applied: regions.map(() => 0), floor: 0, stage: "working", planFloor: 0, target: 0 },
    successors,
    canonical: (state) => JSON.stringify(state),
    invariants: {
      "M12 every new replica has loaded before the plan": (state) => having(state, planned, state.target) === 3,
      "M12 a majority of the old replicas has the trimmed slots": (state) => having(state, old, state.floor) >= 2,
      "M12 a majority of the new replicas has them at the end": (state) =>
        state.stage !== "done" || having(state, planned, state.floor) >= 2,
    },
    landmarks: {
      "a change ends with a floor above that of its plan": ({ stage, floor, planFloor }) =>
        stage === "done" && floor > planFloor,
      "a plan names the last slot": ({ planFloor }) => planFloor === slots,
    },
  };
}
