/**
 * What becomes of claimed jobs: reports of workers, attempts whose lease has ended, cancelled jobs, and dead ones that
 * run again. Only the attempt with the token of the last claim can change a job (SPEC J1). Part of the store, so it
 * depends on the log only (SPEC L3).
 */
import type { LeaseId } from "../../support/brand.ts";
import { limits } from "../../support/limits.ts";
import type { BatchContext } from "../keys/key-changes.ts";
import type { Leases } from "../leases/leases.ts";
import type { ChangedState, JobResult, JobCommand, Report, Reported, AttemptUpdate } from "./commands.ts";
import { leaseOfClaim, partsOf } from "./keys.ts";
import type { JobName } from "./keys.ts";
import { revision } from "../../support/brand.ts";
import type { JobRecord } from "./record.ts";
import { shareOf } from "./share.ts";
import type { JobWork, OpenQueue } from "./work.ts";

type Of<Type extends JobCommand["type"]> = Extract<JobCommand, { readonly type: Type }>;

export function report(work: JobWork, { reports }: Of<"report">, leases: Leases, context: BatchContext): JobResult {
  const answers = reports.map((one) => reportOne(work, one, leases, context));
  const queues = new Map(reports.map(({ queue }) => [queue, work.queue(queue)]));
  for (const queue of queues.values()) work.forgetOld(queue, 2 * reports.length);
  return { type: "reported", reports: answers };
}

/** The attempt is the last one, and has not ended. */
export function isValid(work: JobWork, { queue, job, token }: Report): boolean {
  const record = work.job(queue, job);
  return record?.state === "running" && record.token === token;
}

function reportOne(
  work: JobWork,
  { queue: name, job, token, update }: Report,
  leases: Leases,
  context: BatchContext,
): Reported {
  const record = work.job(name, job);
  if (record === null || record.token !== token) return "lost";
  if (record.state !== "running") return isRepeated(record, update) ? "ok" : "lost";
  const queue = work.queue(name);
  const lease = leaseOfClaim(name, revision(token));
  switch (update.type) {
    case "beat":
      leases.renew(lease, {}, context);
      keepProgress(work, queue, job, record, update, lease);
      return record.cancelling ? "cancel" : "ok";
    case "done":
      end(work, queue, job, { ...record, state: "done", result: update.result, endedAt: work.now, cancelling: false });
      return "ok";
    case "failed":
      failed(work, queue, job, record, update);
      return "ok";
    case "released":
      end(work, queue, job, afterwards({ ...record, attempts: record.attempts - 1, readyAt: 0 }, work.now));
      return "ok";
  }
}

/** The answer to the first report was lost, and the worker sends it again. */
function isRepeated({ state }: JobRecord, { type }: AttemptUpdate): boolean {
  if (type === "done") return state === "done";
  return type !== "beat" && state !== "done";
}

function keepProgress(
  work: JobWork,
  queue: OpenQueue,
  job: JobName,
  record: JobRecord,
  { progress, checkpoint }: Extract<AttemptUpdate, { readonly type: "beat" }>,
  lease: LeaseId,
): void {
  const next = { progress: progress ?? record.progress, checkpoint: checkpoint ?? record.checkpoint };
  if (next.progress === record.progress && next.checkpoint === record.checkpoint) return;
  work.write(queue, job, record, { ...record, ...next }, lease);
}

/** The job is not running any more. Its group may start another one. */
function end(work: JobWork, queue: OpenQueue, job: JobName, after: JobRecord): void {
  work.write(queue, job, { ...after, state: "running" }, after);
  work.addRunning(queue, after.group, -1);
  work.list(queue, after.group);
}

/** A job that did not end is cancelled if a client requested that, and waits otherwise. */
const afterwards = (record: JobRecord, now: number): JobRecord =>
  record.cancelling
    ? { ...record, state: "cancelled", endedAt: now, cancelling: false }
    : { ...record, state: "waiting" };

function failed(
  work: JobWork,
  queue: OpenQueue,
  job: JobName,
  record: JobRecord,
  { message, retry, afterMs }: Omit<Extract<AttemptUpdate, { readonly type: "failed" }>, "type">,
): void {
  const { now } = work;
  const errors = [...record.errors, { attempt: record.attempts, at: now, message }].slice(-limits.jobErrors);
  const most = record.attemptsMax === 0 ? queue.settings.attempts : record.attemptsMax;
  if (!record.cancelling && (!retry || record.attempts >= most)) {
    return end(work, queue, job, { ...record, errors, state: "dead", endedAt: now });
  }
  const pauseMs = afterMs ?? retryPause(job, record.attempts);
  return end(work, queue, job, afterwards({ ...record, errors, readyAt: pauseMs === 0 ? 0 : now + pauseMs }, now));
}

/** Doubles with each attempt. A hash spreads the retries of jobs that failed together, equally on all replicas. */
function retryPause(job: JobName, attempts: number): number {
  const share = 0.5 + shareOf(job, attempts) / 2;
  const pauseMs = Math.min(limits.retryMostMs, limits.retryFirstMs * 2 ** Math.min(attempts - 1, 20));
  return Math.round(pauseMs * share);
}

/** The worker was silent for too long. @returns the number of its jobs. */
export function leaseEnded(work: JobWork, lease: LeaseId, leases: Leases): number {
  const keys = leases.keysOf(lease, limits.claimedJobs);
  for (const key of keys) {
    const { queue: name, rest: job } = partsOf(key) ?? { queue: "", rest: "" };
    const record = work.job(name, job);
    const failure = { message: "lease-expired: the worker did not report in time", retry: true, afterMs: null };
    // Without its token, a late report is not taken for a repeated one.
    if (record !== null) failed(work, work.queue(name), job, { ...record, token: 0 }, failure);
  }
  return keys.length;
}

export function cancel(work: JobWork, { queue: name, job }: Omit<Of<"cancel">, "type">): JobResult {
  const record = work.job(name, job);
  if (record === null) return { type: "changed", state: null };
  const queue = work.queue(name);
  if (record.state === "running") {
    if (!record.cancelling) {
      const lease = leaseOfClaim(name, revision(record.token));
      work.write(queue, job, record, { ...record, cancelling: true }, lease);
    }
    return { type: "changed", state: "cancelling" };
  }
  if (record.state !== "waiting") return { type: "changed", state: record.state };
  work.write(queue, job, record, { ...record, state: "cancelled", endedAt: work.now });
  work.list(queue, record.group);
  return { type: "changed", state: "cancelled" };
}

export function retry(work: JobWork, { queue: name, job }: Of<"retry">): JobResult {
  const record = work.job(name, job);
  if (record === null) return { type: "changed", state: null };
  const hasFailed = record.state === "dead" || record.state === "cancelled";
  // A job of a run is retried with its run, which has recorded its end.
  if (!hasFailed || record.part !== null) return { type: "changed", state: publicState(record) };
  const queue = work.queue(name);
  // Its time to start begins again.
  const again = { state: "waiting", attempts: 0, createdAt: work.now, readyAt: 0, endedAt: 0 } as const;
  work.write(queue, job, record, { ...record, ...again });
  work.list(queue, record.group);
  return { type: "changed", state: "waiting" };
}

export const publicState = ({ state, cancelling }: JobRecord): ChangedState => (cancelling ? "cancelling" : state);
