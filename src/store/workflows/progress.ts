/**
 * Moves runs on: starts each step whose predecessors are done, and ends the run (SPEC J5). It is part of the command that
 * ended a job or brought an event. Work beyond the budget of that command is left to a timer (SPEC J7).
 */
import type { JobWork } from "../jobs/work.ts";
import { needsOf } from "./definition.ts";
import type { StepDefinition } from "./definition.ts";
import { cancelParts, continueJobs, partEnded } from "./job-steps.ts";
import { runOfId } from "./keys.ts";
import { OpenRun } from "./open-run.ts";
import type { RunState } from "./record.ts";
import { retireOldRuns } from "./retention.ts";
import { continueWaiting } from "./waiting-steps.ts";

/** Gives the jobs that this command has ended to their runs. Runs that fail cancel further jobs, which no part waits for. */
export function settleParts(work: JobWork): void {
  for (const [id, ended] of Map.groupBy(work.takeEndedParts(), ({ part }) => part.run)) {
    const name = runOfId(id);
    const run = name === null ? null : OpenRun.find(work, name);
    if (run?.record.state !== "running") continue;
    for (const one of ended) partEnded(run, one);
    advance(run);
  }
}

const isActive = (run: OpenRun, step: StepDefinition): boolean => {
  const { state } = run.step(step.name);
  return state === "running" || (state === "pending" && needsOf(step).every((one) => run.step(one).state === "done"));
};

/** One pass is enough, because each step stands after those that it needs. */
export function advance(run: OpenRun): void {
  const { work } = run;
  const postpone = (): void => run.change({ wakeAt: work.now });
  if (work.isSpent) return postpone();
  let hasProgressed = false;
  for (const step of run.definitions) {
    if (!isActive(run, step)) continue;
    if (hasProgressed && work.isSpent) return postpone();
    const before = run.step(step.name);
    run.changeStep(step.name, { state: "running" });
    if (step.type === "jobs") continueJobs(run, step);
    else continueWaiting(run, step);
    const after = run.step(step.name);
    if (after.state === "failed") return endRun(run, "failed", `step ${step.name}: ${after.error}`);
    hasProgressed ||= after !== before;
  }
  const steps = run.definitions.map(({ name }) => run.step(name));
  if (steps.every(({ state }) => state === "done")) return endRun(run, "done", null);
  const times = steps.flatMap(({ wakeAt }) => wakeAt ?? []);
  run.change({ wakeAt: times.length === 0 ? null : Math.min(...times) });
}

/** Ends the run, and cancels its open jobs in the same command. */
export function endRun(run: OpenRun, state: Exclude<RunState, "running">, error: string | null): void {
  for (const step of run.definitions) {
    if (step.type === "jobs") cancelParts(run, step);
    if (run.step(step.name).state === "running") run.changeStep(step.name, { state: "cancelled", wakeAt: null });
  }
  run.change({ state, error, endedAt: run.work.now, wakeAt: null });
  retireOldRuns(run.work, run.name.workflow, state);
}
