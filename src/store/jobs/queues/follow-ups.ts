/** Adds the follow-up jobs that a worker sends with a result (SPEC J2, J42, J100). Must be deterministic (SPEC L3). */
import { assert } from "../../../support/assert.ts";
import { jobErrorPhrases } from "../../../support/text/phrases.ts";
import type { OfType } from "../../shared/variants.ts";
import { jobId } from "../storage/keys.ts";
import type { AddedJob, AttemptReport, NewJob, QueueJobCommand } from "./job-commands.ts";
import { addJob, addJobs } from "./queues.ts";
import type { JobWork, OpenQueue } from "./work.ts";

type Add = OfType<QueueJobCommand, "add">;

/** J42: a follow-up job with the same key as the job that adds it takes that key, or it would count as a duplicate. */
export function withKeyPassedOn(work: JobWork, { queue, job }: AttemptReport, add: Add): Add {
  const key = add.queue === queue && passesKeysOn(work) ? (work.job(queue, job)?.key ?? null) : null;
  const heir = key === null ? undefined : add.jobs.find((one) => one.key === key);
  return { ...add, jobs: add.jobs.map((one) => (one === heir ? { ...one, replaces: true } : one)) };
}

/** The caller has checked that the queue has room. */
export function addFollowUps(work: JobWork, add: Add): readonly AddedJob[] {
  const answer = addJobs(work, add);
  assert(answer !== "queue-full" && answer.type === "added", "J2 follow-up jobs that have room are added");
  if (dropsConflictsInOlderLog(work)) return answer.jobs;

  for (const [index, job] of add.jobs.entries()) {
    const added = answer.jobs[index];
    if (added?.conflict === true) addDead(work, work.queue(add.queue), job, jobId(add.queue, added.job));
  }
  return answer.jobs;
}

/**
 * J100: another job has the key, with other data. The handler has done its work by now, so a refusal of its result would
 * repeat that work. A dead job loses nothing, and an operator can retry it.
 */
function addDead(work: JobWork, queue: OpenQueue, job: NewJob, holder: string): void {
  const { job: name } = addJob(work, queue, { ...job, key: null, delayMs: 0 });
  const record = work.job(queue.name, name);
  assert(record !== null, "J100 a job without a key is added");

  const reason = `${holder} has the key ${JSON.stringify(job.key)}, and other data, another group or another priority`;
  const errors = [{ attempt: 0, at: work.now, message: jobErrorPhrases.keyReused + reason }];
  work.write(queue, name, record, { ...record, state: "dead", endedAt: work.now, errors });
  work.list(queue, record.group);
}

// --- logs from before 0.15.0, which must replay as they did then ---

/** Before 0.15.0, a follow-up job was dropped if a job with other data had its key. */
const dropsConflictsInOlderLog = (work: JobWork): boolean => !work.hasRulesOf0150;

/** Before 0.4.0, a follow-up job did not take over the key of the job that added it. */
const passesKeysOn = (work: JobWork): boolean => work.hasRulesOf040;
