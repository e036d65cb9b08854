/**
 * Keeps the new job of a schedule from starting while the job that it replaces still runs (SPEC J39). The two jobs have
 * different keys, and may be in different queues. Must be deterministic (SPEC L3).
 */
import { jobId, jobOfId, type JobName } from "../storage/keys.ts";
import { hasStarted, isStopping } from "../storage/record.ts";
import type { JobWork } from "../queues/work.ts";

/**
 * Delays the job until the time by which the earlier one must have stopped. The end of that attempt ends the delay early.
 * @param earlier the id of a job. @returns false if that job is not stopping.
 */
export function delayUntilStopped(work: JobWork, earlier: string, queueName: string, job: JobName): boolean {
  const name = jobOfId(earlier);
  const stopping = name === null ? null : work.job(name.queue, name.job);
  if (name === null || stopping?.state !== "running" || !isStopping(stopping)) return false;
  const record = work.job(queueName, job);
  // The job may already have started, if a client had added it under the same key. Then it is not delayed.
  if (record?.state !== "waiting" || hasStarted(record)) return true;
  const queue = work.queue(queueName);
  work.write(work.queue(name.queue), name.job, stopping, { ...stopping, replacedBy: jobId(queueName, job) });
  work.write(queue, job, record, {
    ...record,
    isReplacement: marksReplacements(work),
    readyAt: Math.max(record.readyAt, stopping.deadline),
  });
  work.list(queue, record.group);
  return true;
}

// --- logs from before 0.5.0, which must replay as they did then ---

/** Before 0.5.0, a job did not record that a schedule had delayed it. */
const marksReplacements = (work: JobWork): boolean => work.hasRulesOf050;
