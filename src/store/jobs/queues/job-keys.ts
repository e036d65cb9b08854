/** Decides what happens if a job is added under another job's deduplication key (SPEC J14, J98). Deterministic (L3). */
import { utf8Length } from "../../../support/bytes.ts";
import { sameJson } from "../../../support/json/json-equal.ts";
import { isDoomed } from "./bulk.ts";
import { digestOf, isFreeingKeys } from "./kept-keys.ts";
import type { KeptKey } from "../storage/kept-key.ts";
import type { JobName } from "../storage/keys.ts";
import { hasStarted, isEnded, keptMs, type JobRecord } from "../storage/record.ts";
import type { JobWork, OpenQueue } from "./work.ts";
import type { AddedJob, IgnoredField, NewJob } from "./job-commands.ts";

/** True if `job` is not added, because the job `known` keeps the key. */
export function keepsKey(work: JobWork, queue: OpenQueue, known: JobName | KeptKey, job: NewJob): boolean {
  if (!mayFreeKeys(work)) return true;
  if (typeof known !== "string") return job.replaces !== true && known.until > work.now && !isFreeingKeys(queue.state);
  const record = job.replaces === true ? null : work.job(queue.name, known);
  if (record === null || record.cancelling || record.lostKey !== null || isDoomed(queue, known, record)) return false;
  if (record.state === "cancelled") return false;
  // Even a dead job keeps its key: it may have had effects, so a repeated request must not run it again.
  return !isEnded(record.state) || record.endedAt + keptMs[record.state] > work.now;
}

/** The result for a job that was not added. Other data under the same key is a mistake of the client. */
export function notAdded(work: JobWork, queue: OpenQueue, known: JobName | KeptKey, job: NewJob): AddedJob {
  if (typeof known !== "string") return notAddedForKept(work, known, job);
  const record = work.job(queue.name, known);
  const isSame = record !== null && isSameJob(work, queue, known, record, job);
  const added = { job: known, created: false, conflict: !isSame };
  return isSame && describesExisting(work)
    ? { ...added, existing: { state: record.state, ignored: ignoredOf(delayOf(record), record.attemptsMax, job) } }
    : added;
}

function notAddedForKept(work: JobWork, { name, digest, limit }: KeptKey, job: NewJob): AddedJob {
  if (digest !== digestOf(work, job.data, job)) return { job: name, created: false, conflict: true };
  return { job: name, created: false, conflict: false, existing: { state: "done", ignored: ignoredOf(0, limit, job) } };
}

function isSameJob(work: JobWork, queue: OpenQueue, known: JobName, record: JobRecord, job: NewJob): boolean {
  if (record.group !== job.group || record.priority !== job.priority) return false;
  if (!comparesValues(work) && record.dataBytes !== utf8Length(job.data)) return false;
  const data = work.dataOf(queue.name, known, record);
  return data === job.data || (comparesValues(work) && sameJson(data, job.data, work.comparable));
}

const delayOf = (record: JobRecord): number =>
  hasStarted(record) || record.readyAt === 0 ? 0 : record.readyAt - record.createdAt;

/** The fields that differ from the existing job's without a conflict: a repeated request may compute a new delay. */
function ignoredOf(
  knownDelayMs: number,
  knownAttempts: number,
  { delayMs, attemptsMax }: NewJob,
): readonly IgnoredField[] {
  return [
    ...(delayMs === knownDelayMs ? [] : (["delay"] as const)),
    ...(attemptsMax === knownAttempts ? [] : (["attempts"] as const)),
  ];
}

// --- logs from before 0.3.0, which must replay as they did then ---

/** Before 0.3.0, a job kept its key until it was deleted. */
const mayFreeKeys = (work: JobWork): boolean => work.hasJobRows;

/** Before 0.3.0, the answer did not describe the job that has the key. */
const describesExisting = (work: JobWork): boolean => work.hasJobRows;

/** Before 0.3.0, two jobs had the same data only if their JSON texts were identical. */
const comparesValues = (work: JobWork): boolean => work.hasJobRows;
