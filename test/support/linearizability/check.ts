/**
 * Searches for an order of the calls that explains every response and respects real time (Wing & Gong, "Testing and
 * Verifying Concurrent Objects", 1993). It skips an order that has the same calls and state as an earlier one (Lowe,
 * "Testing for linearizability", 2017). There are two extensions: `step` may return several states, and a call with an
 * unknown outcome (`output: null`) may take effect late or never.
 * The model defines what the calls mean. The search is iterative, so only memory limits the length of a history.
 */
import type { Call, SequentialModel, Verdict } from "./history.ts";
import { Pending } from "./pending.ts";

export interface Budget {
  /** The maximum number of calls to the model's `step`. */
  readonly maxSteps: number;
}

/** Allows a few hundred steps per call of the longest histories. The visited states still fit in memory. */
const defaultBudget: Budget = { maxSteps: 2_000_000 };

export function checkLinearizable<State, Input, Output>(
  model: SequentialModel<State, Input, Output>,
  calls: readonly Call<Input, Output>[],
  budget: Budget = defaultBudget,
): Verdict {
  return new Search(model, calls).run(budget.maxSteps);
}

/** A call in the current order, with its untried alternatives. */
interface Choice<State> {
  readonly turn: number;
  /** The state before the call. */
  readonly state: State;
  readonly outcomes: readonly State[];
  /** The index of the next outcome to try. */
  readonly nextOutcome: number;
}

/** The longest order found, kept for the report. */
interface Longest<State> {
  readonly length: number;
  readonly lastTurns: readonly number[];
  readonly state: State;
  readonly nextTurns: readonly number[];
  readonly left: number;
}

/** How many calls a report shows before and after the point of failure. */
const REPORTED = 10;

class Search<State, Input, Output> {
  readonly #model: SequentialModel<State, Input, Output>;
  readonly #pending: Pending<Input, Output>;
  readonly #order: Choice<State>[] = [];
  readonly #tried = new Set<string>();
  #state: State;
  #steps = 0;
  #longest: Longest<State> | null = null;

  constructor(model: SequentialModel<State, Input, Output>, calls: readonly Call<Input, Output>[]) {
    this.#model = model;
    this.#pending = new Pending(calls, (output) => model.counter?.lastFor(output) ?? Infinity);
    this.#state = model.initial;
  }

  run(maxSteps: number): Verdict {
    /** The last turn that was tried as the next call of the current order. */
    let tried = -1;
    while (this.#pending.left > 0) {
      const turn = this.#pending.nextAfter(tried);
      if (turn === -1) {
        this.#remember();
        const back = this.#goBack();
        if (back === null) return { type: "violated", steps: this.#steps, report: this.#report() };
        tried = back;
        continue;
      }
      if (this.#steps >= maxSteps) {
        this.#remember();
        return { type: "undecided", steps: this.#steps, report: this.#report() };
      }
      this.#steps += 1;
      const { input, output } = this.#call(turn);
      tried = this.#follow(turn, this.#model.step(this.#state, input, output), 0) ? -1 : turn;
    }
    return { type: "linearizable", steps: this.#steps };
  }

  /** Appends the call to the order with its first unvisited outcome. @returns false if there is none. */
  #follow(turn: number, outcomes: readonly State[], from: number): boolean {
    if (from >= outcomes.length) return false;
    this.#pending.take(turn);
    const calls = this.#pending.text();
    const { lastCounter } = this.#pending;
    const { counter } = this.#model;
    for (const [index, outcome] of outcomes.entries()) {
      if (index < from) continue;
      // The counter is already too high for some pending call.
      if (counter !== undefined && counter.read(outcome) > lastCounter) continue;
      const key = `${calls} ${this.#model.text(outcome)}`;
      if (this.#tried.has(key)) continue;
      this.#tried.add(key);
      this.#order.push({ turn, state: this.#state, outcomes, nextOutcome: index + 1 });
      this.#state = outcome;
      return true;
    }
    this.#pending.putBack(turn);
    return false;
  }

  /** Backtracks one call. @returns -1 if the call has another outcome, else its turn. Null if the order is empty. */
  #goBack(): number | null {
    const last = this.#order.pop();
    if (last === undefined) return null;
    this.#pending.putBack(last.turn);
    this.#state = last.state;
    return this.#follow(last.turn, last.outcomes, last.nextOutcome) ? -1 : last.turn;
  }

  /** Records the longest order. Called only at dead ends, to avoid a copy at every step. */
  #remember(): void {
    const length = this.#pending.known - this.#pending.left;
    if (this.#longest !== null && length <= this.#longest.length) return;
    const nextTurns: number[] = [];
    for (let turn = this.#pending.nextAfter(-1); turn !== -1; turn = this.#pending.nextAfter(turn)) {
      nextTurns.push(turn);
    }
    const lastTurns = this.#order.slice(-REPORTED).map(({ turn }) => turn);
    this.#longest = { length, lastTurns, state: this.#state, nextTurns, left: this.#pending.left };
  }

  #report(): string {
    if (this.#longest === null) return "";
    const { length, lastTurns, state, nextTurns, left } = this.#longest;
    const shown = nextTurns.slice(0, REPORTED);
    return [
      `The longest order holds ${length} of ${length + left} calls with a known outcome. It ends with`,
      ...lastTurns.map((turn) => `  ${this.#describe(turn)}`),
      `in the state ${this.#model.text(state)}. Real time lets these come next:`,
      ...shown.map((turn) => `  ${this.#describe(turn)}: ${this.#whyNot(turn, state)}`),
      ...(nextTurns.length > shown.length ? [`  and ${nextTurns.length - shown.length} more`] : []),
    ].join("\n");
  }

  #whyNot(turn: number, state: State): string {
    const { input, output } = this.#call(turn);
    if (this.#model.step(state, input, output).length > 0) return "possible, but no order goes on after it";
    return output === null ? "would change nothing that a later answer needs" : "not in this state";
  }

  #describe(turn: number): string {
    const { client, input, output, calledAt, returnedAt } = this.#call(turn);
    const until = output === null ? "" : returnedAt;
    return `[${calledAt}..${until}] ${client}: ${this.#model.describe(input, output)}`;
  }

  #call(turn: number): Call<Input, Output> {
    const call = this.#pending.calls[turn];
    if (call === undefined) throw new Error(`no call has the turn ${turn}`);
    return call;
  }
}
