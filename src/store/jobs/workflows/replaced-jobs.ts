/**
 * Cancels the dead jobs of the steps that a retry has reset, so that a repaired run raises no alarm (SPEC J96). The jobs
 * are found through their records in the run ("parts"). No step may start meanwhile, because it would overwrite them.
 */
import { abort } from "../queues/attempts.ts";
import type { StepDefinition } from "./definition.ts";
import { partKey } from "./keys.ts";
import type { OpenRun } from "./open-run.ts";
import { partForm, type ReplacedStep } from "./record.ts";

/** Records where the step's failed jobs are. Must be called before a retry resets the step. */
export function noteReplacedJobs(run: OpenRun, step: StepDefinition): void {
  const { round, parts, failed } = run.step(step.name);
  if (leavesDeadJobsInOlderLog(run) || step.type !== "jobs" || failed === 0) return;
  run.change({ replaced: [...run.record.replaced, { step: step.name, queue: step.queue, round, parts, failed }] });
}

/** @returns false if the command's budget is spent, so that a timer must continue (J7). */
export function cancelReplacedJobs(run: OpenRun): boolean {
  if (leavesDeadJobsInOlderLog(run)) return true;
  const left = [...run.record.replaced];
  for (let step = left.pop(); step !== undefined; step = left.pop()) {
    const rest = examineLastPart(run, step);
    if (rest.failed > 0 && rest.parts > 0) left.push(rest);
    if (run.work.isSpent) break;
  }
  run.change({ replaced: left });
  return left.length === 0;
}

/** The search goes backwards, because only a clean-up adds jobs after one has failed. @returns what is left to examine. */
function examineLastPart({ work, name }: OpenRun, step: ReplacedStep): ReplacedStep {
  const index = step.parts - 1;
  const part = work.read(partKey(name, step, index), partForm.read);
  if (part?.state !== "failed") return { ...step, parts: index };
  const job = work.job(step.queue, part.job);
  if (job?.state === "dead") abort(work, work.queue(step.queue), part.job, job);
  return { ...step, parts: index, failed: step.failed - 1 };
}

// --- logs from before 0.8.0, which must replay as they did then ---

/** Before 0.8.0, a retry cancelled no dead jobs, even if the run had `replaced` from a restored backup (L3). */
const leavesDeadJobsInOlderLog = (run: OpenRun): boolean => !run.work.hasRulesOf080;
