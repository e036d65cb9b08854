/**
 * Visits every reachable state of a model breadth first, so the first violation has a shortest trace. It is independent
 * of Paxos: the model supplies the initial state, successors, state equality and invariants. For each state it stores a
 * 128-bit fingerprint (`fingerprints.ts`), the parent and the event.
 */
import { Fingerprints } from "./fingerprints.ts";

/** The description of a possible event, and the state after it. */
export interface Successor<State> {
  readonly event: string;
  readonly state: State;
}

type Predicates<State> = Readonly<Record<string, (state: State) => boolean>>;

export interface Model<State> {
  readonly initial: State;
  successors(state: State): Iterable<Successor<State>>;
  /** States with equal texts are equal. The text must include everything that affects successors or invariants. */
  canonical(state: State): string;
  /** Must hold in every state. A violation ends the exploration. */
  readonly invariants: Predicates<State>;
  /** Must hold in some state. They show that the exploration reached the interesting cases. */
  readonly landmarks: Predicates<State>;
}

export interface Violation {
  /** The invariant's name, or `assertion` when the code under test threw. */
  readonly invariant: string;
  readonly detail: string;
  /** A shortest sequence of events from the initial state to the violation. */
  readonly trace: readonly string[];
}

export interface Exploration {
  readonly states: number;
  readonly transitions: number;
  /** Steps to the state furthest from the start. */
  readonly depth: number;
  /** The landmarks that hold in some state, in the order of their discovery. */
  readonly reached: readonly string[];
  /** Null: every reachable state was visited and every invariant holds in it. */
  readonly violation: Violation | null;
}

/** @throws {RangeError} beyond `maxStates`, which means that the model's budgets are too large. */
export function explore<State>(model: Model<State>, maxStates = 5_000_000): Exploration {
  const visited = new Fingerprints();
  // For each state, in the order of discovery: which state it was reached from, and by which of the events.
  const parents: number[] = [];
  const causes: number[] = [];
  const events: string[] = [];
  const eventNumbers = new Map<string, number>();
  const invariants = Object.entries(model.invariants);
  const unreached = new Map(Object.entries(model.landmarks));
  const reached: string[] = [];
  let transitions = 0;
  let depth = 0;

  const end = (violation: Violation | null): Exploration => ({
    states: visited.size,
    transitions,
    depth,
    reached,
    violation,
  });
  const traceTo = (index: number): readonly string[] => {
    const trace: string[] = [];
    for (let at = index; at > 0; at = parents[at] ?? 0) trace.unshift(events[causes[at] ?? 0] ?? "");
    return trace;
  };
  /** @returns the name of the invariant that the new state breaks. */
  const enter = (state: State, parent: number, event: string): string | null => {
    let cause = eventNumbers.get(event);
    if (cause === undefined) {
      cause = events.push(event) - 1;
      eventNumbers.set(event, cause);
    }
    parents.push(parent);
    causes.push(cause);
    for (const [name, holds] of unreached) if (holds(state) && unreached.delete(name)) reached.push(name);
    return invariants.find(([, holds]) => !holds(state))?.[0] ?? null;
  };

  visited.add(model.canonical(model.initial));
  const broken = enter(model.initial, 0, "");
  if (broken !== null) return end({ invariant: broken, detail: "in the initial state", trace: [] });

  let frontier: readonly (readonly [number, State])[] = [[0, model.initial]];
  while (frontier.length > 0) {
    const following: [number, State][] = [];
    for (const [index, state] of frontier) {
      try {
        for (const { event, state: after } of model.successors(state)) {
          transitions += 1;
          if (!visited.add(model.canonical(after))) continue;
          if (visited.size > maxStates) throw new RangeError(`more than ${maxStates} states`);
          const entered = parents.length;
          const invariant = enter(after, index, event);
          if (invariant !== null) return end({ invariant, detail: event, trace: traceTo(entered) });
          following.push([entered, after]);
        }
      } catch (error) {
        if (error instanceof RangeError) throw error;
        return end({ invariant: "assertion", detail: String(error), trace: traceTo(index) });
      }
    }
    frontier = following;
    if (frontier.length > 0) depth += 1;
  }
  return end(null);
}
