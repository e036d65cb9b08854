/**
 * The input of the linearizability checker: calls with their start times, end times and responses, and a sequential
 * model. It is independent of Synod. The simulator and the chaos runs record their histories in this form.
 */

/** One call of one client. All calls use the same clock, in any unit. */
export interface Call<Input, Output> {
  /** Used only in the report. */
  readonly client: string;
  readonly input: Input;
  /** Null if the outcome is unknown. The call may take effect at any time after `calledAt`, or never. */
  readonly output: Output | null;
  readonly calledAt: number;
  /** Infinity (or the end of the run) for a call whose output is null. */
  readonly returnedAt: number;
}

/** The sequential specification of the calls. */
export interface SequentialModel<State, Input, Output> {
  readonly initial: State;
  /** The possible states after the call: none for an impossible output, possibly several for an unknown one. */
  step(state: State, input: Input, output: Output | null): readonly State[];
  /** States with the same text are the same state. */
  text(state: State): string;
  /** For the report of a violation. */
  describe(input: Input, output: Output | null): string;
  /**
   * For models with a counter that never decreases. It prunes the search among concurrent calls and does not change the
   * verdict.
   */
  readonly counter?: {
    read(state: State): number;
    /** The highest counter at which a call can still have this answer; Infinity when the counter does not matter. */
    lastFor(output: Output): number;
  };
}

/** The result of a check. */
export type Verdict =
  | { readonly type: "linearizable"; readonly steps: number }
  /** `report`: how far the longest order got, and which calls could not follow it. */
  | { readonly type: "violated"; readonly steps: number; readonly report: string }
  /** The search exhausted its budget without a result. This must never count as a pass. */
  | { readonly type: "undecided"; readonly steps: number; readonly report: string };
