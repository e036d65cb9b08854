/**
 * Keeps track of the jobs that a workflow run has cancelled and that still run. Until they have ended, neither the run
 * nor a run that replaces it starts a step (SPEC J39). The queue ends such a job within one lease. A run also waits for
 * the clean-up of the run that it replaces (J108).
 */
import { abort, cancel } from "../queues/attempts.ts";
import type { JobName } from "../storage/keys.ts";
import { storedText } from "../storage/record.ts";
import type { JobWork } from "../queues/work.ts";
import { runId, stoppingKey } from "./keys.ts";
import { OpenRun } from "./open-run.ts";
import type { AttemptReport } from "../queues/job-commands.ts";

/** Cancels a job of the run, and records it if it still runs. */
export function cancelJob(run: OpenRun, queue: string, job: JobName): void {
  const { work } = run;
  cancel(work, { queue, job });
  if (awaitsNoStopInOlderLog(work) || work.job(queue, job)?.state !== "running") return;
  work.put(stoppingKey(run.name, job), queue);
  run.change({ stopping: run.record.stopping + 1 });
}

/**
 * J40: ends a cancelled job whose writes or follow-up jobs are refused, and keeps its result for the steps with `onFailure`.
 * @returns false if no clean-up needs the result. Nothing has changed then.
 */
export function keepForCleanUp(work: JobWork, { queue, job, update }: AttemptReport): boolean {
  const record = work.job(queue, job);
  if (awaitsNoStopInOlderLog(work) || update.type !== "done" || !record?.part) return false;
  const run = OpenRun.withId(work, record.part.run);
  if (run === null || run.step(record.part.step).interrupted === null) return false;
  abort(work, work.queue(queue), job, { ...record, result: update.result ?? "null" });
  return true;
}

/** Records the end of a job. @returns false if the run did not wait for it to stop. */
export function noteStopped(run: OpenRun, job: JobName): boolean {
  const { stopping } = run.record;
  const key = stoppingKey(run.name, job);
  if (stopping === 0 || run.work.read(key, storedText) === null) return false;
  run.work.delete(key);
  run.change({ stopping: stopping - 1 });
  return true;
}

const stillStopping = (work: JobWork, ids: readonly string[]): readonly string[] =>
  ids.filter((id) => {
    const run = OpenRun.withId(work, id);
    return run !== null && (run.record.stopping > 0 || (run.isFailing && awaitsCleanUps(work)));
  });

/** Forgets the replaced runs that have stopped. @returns true if the run must not start or continue a step yet. */
export function waitsForStops(run: OpenRun): boolean {
  run.change({ follows: stillStopping(run.work, run.record.follows) });
  return run.record.stopping > 0 || run.record.follows.length > 0;
}

/** The runs that a new run must wait for: those that it replaces, and those that they were still waiting for. */
export function runsToFollow(work: JobWork, replaced: readonly OpenRun[]): readonly string[] {
  if (awaitsNoStopInOlderLog(work)) return [];
  const ids = replaced.flatMap(({ name, record }) => [runId(name), ...record.follows]);
  return stillStopping(work, [...new Set(ids)]);
}

export const followersOf = ({ work, name }: OpenRun): readonly string[] =>
  work.order.page(runId(name), "followers", { after: null, limit: Infinity }).map((follower) => follower.name);

/** Called when the run's clean-up ends. A timer continues the followers, so that one command advances no chain of runs. */
export function wakeFollowers(run: OpenRun): void {
  for (const id of followersOf(run)) OpenRun.withId(run.work, id)?.change({ wakeAt: run.work.now });
}

// --- logs from before 0.16.0, which must replay as they did then ---

/** Before 0.4.0, no run waited for a cancelled job to stop, or kept its result. */
const awaitsNoStopInOlderLog = (work: JobWork): boolean => !work.hasRulesOf040;

/** Before 0.16.0, a run did not wait for the clean-up of the run that it replaced. */
const awaitsCleanUps = (work: JobWork): boolean => work.hasRulesOf0160;
