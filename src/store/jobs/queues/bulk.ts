/**
 * Bulk changes: retries or deletes all jobs of a state, in bounded steps (SPEC J13). A queue carries out its bulk
 * changes in the order of their commands. Must be deterministic (SPEC L3).
 */
import { limits } from "../../../support/limits.ts";
import { abort, mayRetry, retryJob, tellToStop } from "./attempts.ts";
import { forgetQueueIfEmpty } from "./forget-queue.ts";
import { freeKeys, freesKeptKeys } from "./kept-keys.ts";
import { ownerOfKept } from "../storage/kept-key.ts";
import { jobName, uniqueKey, type JobName } from "../storage/keys.ts";
import type { Placed } from "../storage/order.ts";
import { isEnded, type BulkChange, type JobRecord, type QueueState } from "../storage/record.ts";
import { noCounts } from "./throughput.ts";
import type { JobWork, OpenQueue } from "./work.ts";

export const countIn = (queue: QueueState, state: BulkChange["state"]): number =>
  state === "all" ? queue.waiting + queue.running + queue.done + queue.dead + queue.cancelled : queue[state];

/** True if the job is in the state of the change, and already was when the change began. */
function covers({ state, revision, at }: BulkChange, job: JobName, record: JobRecord): boolean {
  if (job >= jobName(revision, 0)) return false;
  if (state === "all") return true;
  if (record.state !== state || record.movedAt >= revision) return false;
  if (state === "running") return record.token < revision;
  return Math.max(record.createdAt, record.endedAt, record.errors.at(-1)?.at ?? 0) <= at;
}

/** True if a bulk change will delete the job. Until then the job must not start, or keep its deduplication key. */
export function isDoomed({ state }: OpenQueue, job: JobName, record: JobRecord): boolean {
  const changes = state.bulk.filter((change) => covers(change, job, record));
  // Only the first matching change counts, as a retry moves the job out of its state. Deleting `all` always applies.
  return changes[0]?.action === "delete" || changes.some((change) => change.state === "all");
}

/** Deletes a job. Its workflow run, if any, sees it as cancelled. J36: a running job stays until its attempt ends. */
export function deleteJob(work: JobWork, queue: OpenQueue, job: JobName, record: JobRecord): void {
  if (record.state === "running" && awaitsStopBeforeDeletion(work))
    tellToStop(work, queue, job, record, { cancelling: true, voidedBy: "deletion" });
  else work.forget(queue, job, isEnded(record.state) ? record : abort(work, queue, job, record));
}

/** One step of the first bulk change. */
export function continueBulk(work: JobWork, queue: OpenQueue): void {
  const [change, ...later] = queue.state.bulk;
  if (change === undefined) return;
  const page = countIn(queue.state, change.state) === 0 ? [] : pageOf(work, queue, change);
  let [seen, retried] = [0, change.retried ?? 0];
  for (const { name: job } of page) {
    if (work.isSpent) break;
    seen += 1;
    const record = work.job(queue.name, job);
    if (record === null || !covers(change, job, record)) continue;
    if (change.action === "delete") deleteJob(work, queue, job, record);
    else if (mayRetry(record)) {
      retryJob(work, queue, job, record);
      retried += 1;
    }
  }
  const hasSeenAll = seen === page.length && seen < limits.jobs.bulkJobsPerStep;
  const isFinished =
    hasSeenAll && (!freesKeptKeys(change) || freeKeys(work, ownerOfKept(uniqueKey(queue.name, "")), Infinity));
  const after = page[seen - 1] ?? change.after;
  const isCounted = change.retried !== undefined;
  const next = { ...change, after, ...(isCounted && { retried }) };
  queue.state = { ...queue.state, bulk: isFinished ? later : [next, ...later] };
  if (isFinished && isCounted) {
    const bulkRetries = [...queue.state.bulkRetries, [change.revision, retried] as const].slice(
      -limits.jobs.bulkChanges,
    );
    queue.state = { ...queue.state, bulkRetries };
  }
  if (!isFinished || change.state !== "all") return;
  // J61: the deletion of the whole queue resets its counters.
  queue.counted = noCounts;
  queue.state = { ...queue.state, throughput: null };
  forgetQueueIfEmpty(work, queue);
}

/** The next jobs to examine. Ended jobs are listed by their end. Other jobs move between lists, so they go by name. */
function pageOf(
  work: JobWork,
  { name: queue }: OpenQueue,
  { state, revision, at, after }: BulkChange,
): readonly Placed[] {
  const limit = limits.jobs.bulkJobsPerStep;
  if (state !== "all" && isEnded(state))
    return work.order.page(queue, state, { after, limit }).filter(({ rank }) => rank <= at);
  const names = work.namesAfter(queue, after?.name ?? "", limit);
  return names.filter((name) => name < jobName(revision, 0)).map((name) => ({ rank: 0, name }));
}

// --- logs from before 0.4.0, which must replay as they did then ---

/** Before 0.4.0, a running job was deleted without waiting for its worker to stop. */
const awaitsStopBeforeDeletion = (work: JobWork): boolean => work.hasRulesOf040;
