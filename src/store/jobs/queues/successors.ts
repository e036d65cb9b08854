/**
 * Keeps a job waiting while an earlier job with the same deduplication key runs (SPEC J38). Only the job that now has
 * the key waits. If it is deleted, the key points to the running job again. Must be deterministic (SPEC L3).
 */
import { uniqueKey, type JobName } from "../storage/keys.ts";
import type { JobWork, OpenQueue } from "./work.ts";

/** The running job for which a new job must wait if it takes the key from `holder`, or null. */
export function predecessorOf(work: JobWork, queue: OpenQueue, holder: JobName): JobName | null {
  if (waitsForNoneInOlderLog(work)) return null;
  const record = work.job(queue.name, holder);
  return record?.state === "running" ? holder : (record?.waitsFor ?? null);
}

/** Lets the job that now has the key start. Called when the attempt of the job that lost the key has ended. */
export function freeSuccessor(work: JobWork, queue: OpenQueue, ended: JobName, key: string): void {
  const holder = work.named(queue.name, key);
  if (holder === ended) return work.delete(uniqueKey(queue.name, key));
  if (typeof holder !== "string") return;
  const record = work.job(queue.name, holder);
  if (record?.waitsFor !== ended) return;
  work.write(queue, holder, record, { ...record, waitsFor: null });
  work.list(queue, record.group);
}

// --- logs from before 0.4.0, which must replay as they did then ---

/** Before 0.4.0, a job could start while an earlier job with its key still ran. */
const waitsForNoneInOlderLog = (work: JobWork): boolean => !work.hasRulesOf040;
