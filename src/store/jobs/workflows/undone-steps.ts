/**
 * The rule of semantics 11 for retries (SPEC J109): it guesses whether a retry would keep a step that a clean-up has undone.
 * It serves only the logs of 0.15.0, and a log whose regions are not all upgraded. Deterministic (SPEC L3).
 */
import { needsOf, type StepDefinition } from "./definition.ts";
import type { OpenRun } from "./open-run.ts";
import { hasDoneJob } from "./readiness.ts";

/** @param from the step from which the retry repeats the run, if any. */
export function keepsUndoneStep(run: OpenRun, from: string | null): boolean {
  const cleanUps = startedCleanUps(run);
  if (cleanUps.length === 0) return false;

  // One pass is enough, as each step comes after the steps it needs.
  const repeated = new Set([from]);
  for (const step of run.definitions) if (needsOf(step).some((one) => repeated.has(one))) repeated.add(step.name);

  // Only a job that is done can have an effect that a retry relies on.
  const worked = run.definitions
    .filter(({ name, onFailure }) => onFailure !== true && hasDoneJob(run, name))
    .map(({ name }) => name);

  return cleanUps.some((cleanUp) => {
    const named = subjectsOf(cleanUp).filter((name) => worked.includes(name));
    if (named.length > 0 || cleanUp.undo !== undefined) return named.some((name) => !repeated.has(name));
    // This clean-up may have undone any step. Only a retry that repeats none of them is certainly not its remedy.
    return worked.length > 0 && !worked.some((name) => repeated.has(name));
  });
}

/** Even a clean-up that has failed or was cancelled may have undone something. */
function startedCleanUps(run: OpenRun): readonly StepDefinition[] {
  const cleanUps = run.definitions.filter(({ onFailure }) => onFailure === true);
  if (cleanUps.every(({ name }) => run.step(name).state === "pending")) return [];

  return cleanUps.filter(({ name, type }) => {
    const { state, skipped, round } = run.step(name);
    // J31: the retry of a clean-up makes those after it pending again. They may have run in their last round.
    return type === "jobs" && !skipped && (state !== "pending" || round > 0);
  });
}

/** The steps that a clean-up says it undoes. Beside `undo: "flight"`, it only reads the other steps that it needs. */
function subjectsOf(cleanUp: StepDefinition): readonly string[] {
  const { undo, condition, after } = cleanUp;
  if (undo !== undefined) return [undo];
  // `if: "flight"` with `after: ["flight"]` says the same.
  const asksIfDone = condition?.path.length === 1 && condition.equals === null && !condition.isNegated;
  return asksIfDone && after.includes(condition.path[0]) ? condition.path : needsOf(cleanUp);
}
