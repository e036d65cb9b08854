/** Applies a client's retry of one job. The result says what will happen to it (SPEC J42). Deterministic (SPEC L3). */
import { endDelay, mayRetry, publicState, retryJob } from "./attempts.ts";
import { isDoomed } from "./bulk.ts";
import type { JobName } from "../storage/keys.ts";
import { hasStarted, type JobRecord } from "../storage/record.ts";
import type { JobWork } from "./work.ts";
import type { QueueJobCommand, QueueResult } from "./job-commands.ts";
import type { OfType } from "../../shared/variants.ts";

export function retry(work: JobWork, { queue: name, job }: OfType<QueueJobCommand, "retry">): QueueResult {
  const record = work.job(name, job);
  if (record === null) return { type: "changed", state: null };
  if (isBefore040(work)) return retryInOlderLog(work, name, job, record);
  const willWait = mayRetry(record) || record.state === "waiting";
  if (!willWait) return { type: "changed", state: publicState(record) };
  const queue = work.queue(name);
  // A job that a pending bulk deletion would delete before it starts counts as deleted already.
  const waiting = mayRetry(record) ? ({ ...record, state: "waiting", movedAt: work.at } as const) : record;
  if (isDoomed(queue, job, waiting)) return { type: "changed", state: null };
  if (mayRetry(record)) retryJob(work, queue, job, record);
  else if (record.readyAt > work.now) {
    // A job that has not failed keeps the delay that it was added with.
    if (!hasStarted(record)) return { type: "changed", state: "waiting", readyAt: record.readyAt };
    endDelay(work, queue, job, record);
  }
  return { type: "changed", state: "waiting" };
}

// --- logs from before 0.4.0, which must replay as they did then ---

const isBefore040 = (work: JobWork): boolean => !work.hasRulesOf040;

/** Before 0.4.0, a retry left a waiting job as it was, and ignored pending bulk deletions. */
function retryInOlderLog(work: JobWork, queue: string, job: JobName, record: JobRecord): QueueResult {
  if (!mayRetry(record)) return { type: "changed", state: publicState(record) };
  retryJob(work, work.queue(queue), job, record);
  return { type: "changed", state: "waiting" };
}
