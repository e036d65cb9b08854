/**
 * Decides whether the retry of a run would keep a step that a clean-up has undone (SPEC J104). Such a run would end as done
 * without that step's work, such as a trip without its flight. Called only by `runs.ts`. Deterministic (SPEC L3).
 */
import { needsOf, type StepDefinition } from "./definition.ts";
import type { OpenRun } from "./open-run.ts";

/** @param from the step from which the retry repeats the run, if any. */
export function keepsUndoneStep(run: OpenRun, from: string | null): boolean {
  // One pass is enough, as each step comes after the steps it needs.
  const repeated = new Set([from]);
  for (const step of run.definitions) if (needsOf(step).some((one) => repeated.has(one))) repeated.add(step.name);

  // Only a job that is done can have an effect that a retry relies on.
  const worked = run.definitions
    .filter(({ name, onFailure }) => onFailure !== true && run.step(name).done > 0)
    .map(({ name }) => name);

  return startedCleanUps(run).some((cleanUp) => {
    const named = subjectsOf(cleanUp).filter((name) => worked.includes(name));
    if (named.length > 0 || cleanUp.undo !== undefined) return named.some((name) => !repeated.has(name));
    // This clean-up may have undone any step. Only a retry that repeats none of them is certainly not its remedy.
    return worked.length > 0 && !worked.some((name) => repeated.has(name));
  });
}

/** Even a clean-up that has failed or was cancelled may have undone something. */
const startedCleanUps = (run: OpenRun): readonly StepDefinition[] =>
  run.definitions.filter(({ name, type, onFailure }) => {
    const { state, skipped } = run.step(name);
    return onFailure === true && type === "jobs" && state !== "pending" && !skipped;
  });

/** The steps that a clean-up says it undoes. Beside `undo: "flight"`, it only reads the other steps that it needs. */
function subjectsOf(cleanUp: StepDefinition): readonly string[] {
  const { undo, condition, after } = cleanUp;
  if (undo !== undefined) return [undo];
  // `if: "flight"` with `after: ["flight"]` says the same.
  const asksIfDone = condition?.path.length === 1 && condition.equals === null && !condition.isNegated;
  return asksIfDone && after.includes(condition.path[0]) ? condition.path : needsOf(cleanUp);
}
