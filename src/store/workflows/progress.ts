/**
 * Moves runs on: starts each step whose predecessors are done, and ends the run (SPEC J5, J31, J32). It is part of the command that
 * ended a job or brought an event. Work beyond the budget of that command is left to a timer (SPEC J7).
 */
import type { JobWork } from "../jobs/work.ts";
import type { StepDefinition } from "./definition.ts";
import { cancelParts, continueJobs, partEnded } from "./job-steps.ts";
import { runOfId } from "./keys.ts";
import { OpenRun } from "./open-run.ts";
import { hasEnded, isActive, isInPhase, isSkipped } from "./readiness.ts";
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

/** One pass is enough, because each step stands after those that it needs. */
export function advance(run: OpenRun): void {
  const { work } = run;
  const postpone = (): void => run.change({ wakeAt: work.now });
  if (work.isSpent) return postpone();
  const deadline = run.isFailing ? null : run.record.deadline;
  if (deadline !== null && deadline.at <= work.now) {
    return fail(run, null, `the run did not end within its deadline of ${deadline.ms / 1000} s`);
  }
  let hasProgressed = false;
  for (const step of run.definitions) {
    if (!isActive(run, step)) continue;
    if (hasProgressed && work.isSpent) return postpone();
    const before = run.step(step.name);
    continueStep(run, step);
    const after = run.step(step.name);
    if (after.state === "failed" && !run.isFailing) return fail(run, step.name, `step ${step.name}: ${after.error}`);
    if (after.state === "failed") stopStep(run, step);
    hasProgressed ||= after !== before;
  }
  const names = run.definitions.filter((step) => isInPhase(run, step)).map(({ name }) => name);
  const times = names.flatMap((name) => run.step(name).wakeAt ?? []).concat(deadline?.at ?? []);
  if (!names.every((name) => hasEnded(run, name)))
    run.change({ wakeAt: times.length === 0 ? null : Math.min(...times) });
  else if (run.isFailing) endRun(run, "failed", run.record.error);
  else {
    for (const step of run.definitions) if (step.onFailure === true) run.skipStep(step.name);
    endRun(run, "done", null);
  }
}

function continueStep(run: OpenRun, step: StepDefinition): void {
  if (run.step(step.name).state === "pending" && isSkipped(run, step)) return run.skipStep(step.name);
  run.changeStep(step.name, { state: "running" });
  if (step.type === "jobs") continueJobs(run, step);
  else continueWaiting(run, step);
}

function stopStep(run: OpenRun, step: StepDefinition): void {
  if (step.type === "jobs") cancelParts(run, step);
  if (run.step(step.name).state === "running") run.changeStep(step.name, { state: "cancelled", wakeAt: null });
}

/** @param failedStep null if the deadline has passed. */
function fail(run: OpenRun, failedStep: string | null, error: string): void {
  if (!run.definitions.some((step) => step.onFailure === true)) return endRun(run, "failed", error);
  for (const step of run.definitions) stopStep(run, step);
  run.change({ error, failedStep });
  advance(run);
}

/** Ends the run, and cancels its open jobs in the same command. */
export function endRun(run: OpenRun, state: Exclude<RunState, "running">, error: string | null): void {
  for (const step of run.definitions) stopStep(run, step);
  run.change({ state, error, endedAt: run.work.now, wakeAt: null });
  retireOldRuns(run.work, run.name.workflow, state);
}
