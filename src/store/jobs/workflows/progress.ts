/**
 * Advances workflow runs: starts each step whose predecessors are done, and ends the run (SPEC J5, J31, J32, J39, J107). That
 * happens in the command that ended a job or brought an event. Work beyond its budget is left to a timer (SPEC J7).
 */
import type { JobWork } from "../queues/work.ts";
import { isCleanUp, type StepDefinition } from "./definition.ts";
import { cancelledPartEnded, cancelParts, completeIfFinished, continueJobs, partEnded } from "./job-steps.ts";
import { OpenRun } from "./open-run.ts";
import { hasEnded, isActive, isInPhase, isSkipped, omissionOf } from "./readiness.ts";
import type { RunState } from "./record.ts";
import { cancelReplacedJobs } from "./replaced-jobs.ts";
import { retireOldRuns } from "./retention.ts";
import { followersOf, noteStopped, waitsForStops, wakeFollowers } from "./stopping.ts";
import { continueWaiting } from "./waiting-steps.ts";

/** Advances the runs whose jobs this command has ended. Jobs that a failing run cancels here need no second pass. */
export function settleParts(work: JobWork): void {
  const followers: string[] = [];
  for (const [id, ended] of Map.groupBy(work.takeEndedParts(), ({ part }) => part.run)) {
    const run = OpenRun.withId(work, id);
    if (run === null) continue;
    const { state, stopping } = run.record;
    for (const one of ended) {
      if (noteStopped(run, one.job)) cancelledPartEnded(run, one);
      else if (state === "running") partEnded(run, one);
    }
    if (stopping > 0 && run.record.stopping === 0) followers.push(...followersOf(run));
    if (state === "running") advance(run);
  }
  for (const id of followers) {
    const run = OpenRun.withId(work, id);
    if (run?.record.state === "running") advance(run);
  }
}

export const cancelError = "the run was cancelled";
export const deadlineError = (ms: number): string => `the run did not end within its deadline of ${ms / 1000} s`;
export const stepError = (run: OpenRun, step: string): string => `step ${step}: ${run.step(step).error}`;

/** Starts or continues all steps that can run. One pass is enough, as each step comes after the steps it needs. */
export function advance(run: OpenRun): void {
  const { work } = run;
  const postpone = (): void => run.change({ wakeAt: work.now });
  if (work.isSpent) return postpone();
  const deadline = run.isFailing ? null : run.record.deadline;
  if (deadline !== null && deadline.at <= work.now) return fail(run, null, deadlineError(deadline.ms));
  if (!cancelReplacedJobs(run)) return postpone();
  if (waitsForStops(run)) return run.change({ wakeAt: deadline?.at ?? null });
  if (!completeFinishedSteps(run)) return postpone();
  let hasProgressed = false;
  for (const step of run.definitions) {
    if (!isActive(run, step)) continue;
    if (hasProgressed && work.isSpent) return postpone();
    const before = run.step(step.name);
    continueStep(run, step);
    const after = run.step(step.name);
    if (after.state === "failed" && !run.isFailing) return fail(run, step.name, stepError(run, step.name));
    if (after.state === "failed") stopStep(run, step);
    if (run.record.stopping > 0) return run.change({ wakeAt: null });
    hasProgressed ||= after !== before;
  }
  const names = run.definitions.filter((step) => isInPhase(run, step)).map(({ name }) => name);
  const times = names.flatMap((name) => run.step(name).wakeAt ?? []).concat(deadline?.at ?? []);
  if (!names.every((name) => hasEnded(run, name)))
    run.change({ wakeAt: times.length === 0 ? null : Math.min(...times) });
  else if (run.isFailing) endCleanUp(run);
  else {
    for (const step of run.definitions) if (step.onFailure === true) run.skipStep(step.name);
    endRun(run, "done", null);
  }
}

/** J40: completes cancelled steps whose jobs all finished, before `onFailure` steps read them. False: budget spent. */
function completeFinishedSteps(run: OpenRun): boolean {
  if (!run.isFailing || ignoresInterruptionsInOlderLog(run)) return true;
  for (const step of run.definitions) {
    const before = run.step(step.name);
    if (step.type === "jobs") completeIfFinished(run, step);
    if (run.step(step.name) !== before && run.work.isSpent) return false;
  }
  return true;
}

function continueStep(run: OpenRun, step: StepDefinition): void {
  if (run.step(step.name).state === "pending" && isSkipped(run, step)) return skip(run, step);
  run.changeStep(step.name, { state: "running" });
  if (step.type === "jobs") continueJobs(run, step);
  else continueWaiting(run, step);
}

function skip(run: OpenRun, step: StepDefinition): void {
  const error = omissionOf(run, step);
  run.skipStep(step.name);
  if (error !== null) run.changeStep(step.name, { error });
}

/** J31, J107: a run whose clean-up is incomplete says so. It ends as failed, because only that state calls an operator. */
function endCleanUp(run: OpenRun): void {
  if (isLogBefore0160(run)) return endCleanUpInOlderLog(run);
  const { error: cause, isCancelled } = run.record;
  const incomplete = run.definitions.filter(isCleanUp).find(({ name }) => {
    const { state, skipped, error } = run.step(name);
    return state === "failed" || (skipped && error !== null);
  });
  if (incomplete !== undefined)
    endRun(run, "failed", `${cause}. Its clean-up is incomplete: ${stepError(run, incomplete.name)}`);
  else if (isCancelled) endRun(run, "cancelled", null);
  else endRun(run, "failed", cause);
}

function stopStep(run: OpenRun, step: StepDefinition): void {
  if (step.type === "jobs") cancelParts(run, step);
  if (run.step(step.name).state === "running") run.changeStep(step.name, { state: "cancelled", wakeAt: null });
}

/** Fails the run, after its steps with `onFailure` if it has any. @param failedStep null if the deadline has passed. */
export function fail(run: OpenRun, failedStep: string | null, error: string): void {
  if (!run.definitions.some(isCleanUp)) return endRun(run, "failed", error);
  for (const step of ignoresInterruptionsInOlderLog(run) ? [] : run.definitions) {
    const { state, open } = run.step(step.name);
    if (step.type === "jobs" && isInPhase(run, step) && state !== "done")
      run.changeStep(step.name, { interrupted: open });
  }
  for (const step of run.definitions) stopStep(run, step);
  run.change({ error, failedStep });
  advance(run);
}

/** Ends the run, and cancels its waiting and running jobs in the same command. */
export function endRun(run: OpenRun, state: Exclude<RunState, "running">, error: string | null): void {
  if (run.isFailing && wakesFollowersAfterCleanUp(run)) wakeFollowers(run);
  for (const step of run.definitions) stopStep(run, step);
  run.change({ state, error, endedAt: run.work.now, wakeAt: null });
  retireOldRuns(run.work, run.name.workflow, state);
}

// --- logs from before 0.16.0, which must replay as they did then ---

/** Before 0.4.0, a failure did not note which steps it interrupted, and none of them was completed later. */
const ignoresInterruptionsInOlderLog = (run: OpenRun): boolean => !run.work.hasRulesOf040;

/** Before 0.16.0, no run waited for the end of another run's clean-up. */
const wakesFollowersAfterCleanUp = (run: OpenRun): boolean => run.work.hasRulesOf0160;

const isLogBefore0160 = (run: OpenRun): boolean => !run.work.hasRulesOf0160;

/** Before 0.16.0, a run did not say that its clean-up was incomplete. */
function endCleanUpInOlderLog(run: OpenRun): void {
  if (run.record.isCancelled) endRun(run, "cancelled", null);
  else endRun(run, "failed", run.record.error);
}
