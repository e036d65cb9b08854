/** Predicts what the retry of a run repeats, and what it keeps although a clean-up has run (SPEC J31). Pure. */
import type { RunJson } from "../../../src/client/json-types.ts";
import { needsOf } from "./steps.ts";

type Run = Pick<RunJson, "steps" | "definition">;

/** The steps with `onFailure` that have started. Even a failed one may have undone something. */
export const cleanUpsOf = ({ steps, definition = {} }: Run): readonly string[] =>
  Object.entries(steps)
    .filter(([name, { state, skipped }]) => definition[name]?.onFailure === true && state !== "pending" && !skipped)
    .map(([name]) => name);

interface Plan {
  /** The retry repeats only clean-up steps. */
  readonly isCleanUp: boolean;
  /** The steps that start from their beginning. */
  readonly restarted: readonly string[];
  /** The steps that keep finished jobs which a clean-up may have undone. */
  readonly undone: readonly string[];
}

export function planOfRetry(run: Run, from: string | null): Plan {
  const { steps, definition = {} } = run;
  const isCleanUp = from !== null && definition[from]?.onFailure === true;
  const inPhase = Object.entries(definition).filter(([, { onFailure = false }]) => onFailure === isCleanUp);
  const restarted = new Set(from === null ? [] : [from]);
  // The loop also visits the steps that it adds.
  for (const earlier of restarted) {
    for (const [name, step] of inPhase) if (needsOf(step).includes(earlier)) restarted.add(name);
  }
  const kept = inPhase
    .map(([name]) => name)
    .filter((name) => !restarted.has(name) && (steps[name]?.jobs?.done ?? 0) > 0);
  // A handler can undo any step, also one that its definition does not name.
  const undone = isCleanUp || cleanUpsOf(run).length === 0 ? [] : kept;
  return { isCleanUp, restarted: [...restarted], undone };
}
