/**
 * What becomes of jobs that workers have claimed: reports, expired leases, cancellations and retries. Only the attempt
 * with the fencing token of the last claim can change a job (SPEC J1). An attempt that is told to stop counts as
 * running until its worker has stopped (SPEC J36, J37). "Effects" are the writes and follow-up jobs sent with a result.
 * A job's "key" is the client's deduplication key. Must be deterministic (SPEC L3).
 */
import { Hash } from "../../../support/hash.ts";
import { limits } from "../../../support/limits.ts";
import type { BatchContext } from "../../engine/key-changes.ts";
import type { Leases } from "../../engine/leases/leases.ts";
import { withError, withFailure, withUncounted } from "./errors.ts";
import { forgetQueueIfEmpty } from "./forget-queue.ts";
import { endHold, holdGroup, isOrdered } from "./groups.ts";
import { jobId, jobOfId, leaseOfClaim, settingsKey, type JobName } from "../storage/keys.ts";
import { revision, type LeaseId } from "../../../support/brand.ts";
import { pauseAfter } from "../../../support/timing/back-off.ts";
import { backOff, endBackoff, isRefusedAlone, noteAccepted } from "./push-backoff.ts";
import { tendBy } from "./queue-timer.ts";
import { isInvalidCall, isStopping, type Backoff, type JobRecord } from "../storage/record.ts";
import { positionOf } from "../storage/order.ts";
import { shareOf } from "./share.ts";
import { freeSuccessor } from "./successors.ts";
import type { JobWork, OpenQueue } from "./work.ts";
import { queueJobCodec } from "./job-commands.ts";
import type {
  ChangedState,
  QueueResult,
  QueueJobCommand,
  AttemptReport,
  ReportStatus,
  AttemptUpdate,
} from "./job-commands.ts";
import { jobErrorPhrases } from "../../../support/text/phrases.ts";

type Of<Type extends QueueJobCommand["type"]> = Extract<QueueJobCommand, { readonly type: Type }>;

export function report(work: JobWork, command: Of<"report">, leases: Leases, context: BatchContext): QueueResult {
  const { reports } = command;
  const effects = hashesEffects(work) && !mayRepeatUnhashed(work, command) ? hashOfEffects(command) : "";
  const answers = reports.map((one) => reportOne(work, one, effects, leases, context));
  const queues = new Map(reports.map(({ queue }) => [queue, work.queue(queue)]));
  for (const queue of queues.values()) work.forgetOld(queue, 2 * reports.length);
  return { type: "reported", reports: answers };
}

/** J2: true if the report may repeat one whose job is stored as a key. That form has no hash of the writes. */
function mayRepeatUnhashed(work: JobWork, { reports: [only], writes, adds }: Of<"report">): boolean {
  if (alwaysHashesInOlderLog(work) || only === undefined || writes === undefined || adds !== undefined) return false;
  return work.isUnconverted(only.queue, only.job) && work.job(only.queue, only.job)?.state === "done";
}

function hashOfEffects(command: Of<"report">): string {
  if (command.writes === undefined && command.adds === undefined) return "";
  const hash = new Hash();
  hash.add(JSON.stringify(queueJobCodec.pack({ ...command, reports: [] })));
  return hash.hex();
}

/** True if the report comes from the job's running attempt, and that attempt's result still counts. */
export function isValid(work: JobWork, { queue, job, token }: AttemptReport): boolean {
  const record = work.job(queue, job);
  return work.runsUnder(record, token) && record?.voidedBy === null;
}

function reportOne(
  work: JobWork,
  { queue: name, job, token, update }: AttemptReport,
  effects: string,
  leases: Leases,
  context: BatchContext,
): ReportStatus {
  const record = work.job(name, job);
  if (record === null || record.token !== token) return "lost";
  if (record.state === "running" && !work.runsUnder(record, token)) return "lost";
  const lease = leaseOfClaim(name, revision(token));
  // Any report renews the lease, which all jobs of the claim share.
  const renews = isBefore030(work) ? renewsInOlderLog(record, update) : leases.get(lease) !== null;
  if (renews) leases.renew(lease, {}, context);
  // J2: a result with other effects than the stored result is not a repetition, so it is rejected.
  if (record.state !== "running" && effects !== "" && effects !== record.effects) return "lost";
  if (record.state !== "running") return isRepeated(record, update) ? "ok" : "lost";
  const queue = work.queue(name);
  // The deadline is checked here, too, because the queue's timer may be late.
  const isOverdue = record.deadline > 0 && record.deadline <= work.now;
  const missedTimeout = isOverdue && !isStopping(record) && update.type !== "done" && enforcesDeadlines(work);
  const isSpared = isUnstarted(update) && sparesUnstarted(work);
  if (update.type !== "beat" && !isSpared && (record.voidedBy !== null || missedTimeout)) {
    // J36: the attempt has timed out or its job was deleted, so the report only confirms that the worker has stopped.
    const stack = update.type === "failed" ? update.stack : undefined;
    failed(work, queue, job, record, { ...overdueFailure(record), stack });
    return update.type === "done" ? "lost" : "ok";
  }
  if (update.type === "done" || update.type === "failed" || update.type === "snoozed") endBackoff(queue, work.now);
  switch (update.type) {
    case "beat": {
      const running = isOverdue ? passDeadline(work, queue, job, record) : record;
      if (running === null) return "lost";
      keepProgress(work, queue, job, running, update, lease);
      if (running.voidedBy !== null) return "voided";
      return isStopping(running) ? "cancel" : "ok";
    }
    case "done":
      noteAccepted(work, queue, record);
      end(work, queue, job, {
        ...record,
        state: "done",
        result: update.result,
        effects,
        endedAt: work.now,
        cancelling: false,
      });
      return "ok";
    case "failed":
      failed(work, queue, job, { ...record, refusedAt: 0 }, update);
      return "ok";
    case "refused":
      refused(work, queue, job, record, update);
      return "ok";
    case "snoozed":
      noteAccepted(work, queue, record);
      // J85: the token stays, so the job counts as started, and `startWithinMs` no longer applies.
      delay(
        work,
        queue,
        job,
        { ...withUncounted(work, record, "snoozed"), attempts: record.attempts - 1, refusedAt: 0, snoozed: true },
        update.afterMs,
      );
      return "ok";
    case "released":
      release(work, queue, job, isSpared ? record : withUncounted(work, record, "released"));
      return "ok";
  }
}

/** J94: true if the report says that no handler has begun. */
const isUnstarted = (update: AttemptUpdate): boolean =>
  update.type === "refused" ? !update.counts : update.type === "released" && update.isUnstarted === true;

/** J28, J29: the queue's push URL has refused the job. The queue backs off, unless the job itself is the cause. */
function refused(
  work: JobWork,
  queue: OpenQueue,
  job: JobName,
  before: JobRecord,
  { message, counts, afterMs }: Extract<AttemptUpdate, { readonly type: "refused" }>,
): void {
  const isAlone = isRefusedAlone(queue, before, counts);
  if (!isAlone) backOff(work, queue, afterMs, message);
  const record =
    isAlone || forgetsRefusalInOlderLog(work) ? before : { ...before, refusedAt: work.at, refusalCounted: counts };
  if (counts || isAlone) failed(work, queue, job, record, { message, retry: true, afterMs });
  else release(work, queue, job, { ...record, errors: withFailure(work, queue, job, record, { message }) });
}

/** The job waits again, and the attempt does not count. */
function release(work: JobWork, queue: OpenQueue, job: JobName, record: JobRecord): void {
  const readyAt = keepsReadyTime(work) ? record.readyAt : 0;
  end(work, queue, job, afterwards(work, { ...record, attempts: record.attempts - 1, readyAt }));
}

/** True if the report repeats the one that ended the attempt, as a worker does after a lost response. */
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

/** Ends a running attempt. Another job of the same group or with the same key may then start. */
function end(work: JobWork, queue: OpenQueue, job: JobName, after: JobRecord): void {
  const ended = { ...after, deadline: 0, replacedBy: null, voidedBy: null };
  work.write(queue, job, { ...after, state: "running" }, ended);
  work.addRunning(queue, after.group, -1);
  work.list(queue, after.group);
  if (after.lostKey !== null) freeSuccessor(work, queue, job, after.lostKey);
  if (after.replacedBy !== null) readyReplacement(work, after.replacedBy);
  if (after.voidedBy !== "deletion") return;
  work.forget(queue, job, ended);
  if (work.stored(settingsKey(queue.name)) !== null) return;
  forgetQueueIfEmpty(work, queue);
  // The timer of the attempt's deadline would keep a deleted queue in the list of queues.
  if (queue.state.running === 0) tendBy(work, queue, work.now);
}

/** J39: ends the delay of the job that a schedule had added to replace the stopped job. */
function readyReplacement(work: JobWork, id: string): void {
  const name = jobOfId(id);
  const record = name === null ? null : work.job(name.queue, name.job);
  if (name !== null && record?.state === "waiting" && record.readyAt > work.now)
    endDelay(work, work.queue(name.queue), name.job, record);
}

/** The record after an unfinished attempt: the job waits again, unless it was cancelled or has lost its key (J38). */
function afterwards(work: JobWork, record: JobRecord): JobRecord {
  if (!record.cancelling && record.lostKey === null) return { ...record, state: "waiting", startedAt: 0 };
  const errors = record.cancelling
    ? record.errors
    : withError(work, record, `${jobErrorPhrases.replaced}a later job has its key`);
  return { ...record, errors, state: "cancelled", startedAt: 0, endedAt: work.now, cancelling: false };
}

export const mostAttempts = ({ settings }: Pick<OpenQueue, "settings">, { attemptsMax }: JobRecord): number =>
  attemptsMax === 0 ? settings.attempts : attemptsMax;

type Failure = Omit<Extract<AttemptUpdate, { readonly type: "failed" }>, "type">;

function failed(work: JobWork, queue: OpenQueue, job: JobName, record: JobRecord, failure: Failure): void {
  const [{ now }, { retry, afterMs }] = [work, failure];
  const errors = withFailure(work, queue, job, record, failure);
  if (!record.cancelling) work.countEvent(queue, "failed");
  if (!record.cancelling && (!retry || record.attempts >= mostAttempts(queue, record))) {
    return end(work, queue, job, { ...record, errors, state: "dead", startedAt: 0, endedAt: now });
  }
  const pauseMs = afterMs ?? retryPause(queue.settings.backoff, job, record.attempts);
  if (notesInvalidCalls(work) && !record.cancelling && isInvalidCall(record, failure.message, pauseMs))
    noteInvalidCall(queue, job);
  delay(work, queue, job, { ...record, errors }, pauseMs);
}

/** J112: without this note, a read would have to search all delayed jobs for one that waits for a deployment. */
function noteInvalidCall(queue: OpenQueue, job: JobName): void {
  const others = queue.state.invalidCalls.filter((one) => one !== job);
  queue.state = { ...queue.state, invalidCalls: [...others, job].slice(-limits.jobs.notedInvalidCalls) };
}

/** Ends the attempt, and lets the job wait for its next one. J11: an ordered group waits with it. */
function delay(work: JobWork, queue: OpenQueue, job: JobName, record: JobRecord, pauseMs: number): void {
  const after = afterwards(work, { ...record, readyAt: pauseMs === 0 ? 0 : work.now + pauseMs });
  if (holdsGroups(work) && isOrdered(queue) && pauseMs > 0 && after.state === "waiting")
    holdGroup(work, queue, record.group, job);
  return end(work, queue, job, after);
}

/** The jitter spreads the retries of jobs that failed together. It is a hash, so all replicas get the same pause. */
function retryPause({ delayMs, factor, maxMs, jitter }: Backoff, job: JobName, attempts: number): number {
  const pauseMs = pauseAfter(attempts - 1, delayMs, maxMs, factor);
  return Math.round(pauseMs * (1 - jitter + shareOf(job, attempts) * jitter));
}

/** J12: acts on the attempts whose deadline has come. */
export function passDeadlines(work: JobWork, queue: OpenQueue): void {
  for (let ended = 0; ended < limits.jobs.jobsMovedPerClaim && !work.isSpent; ended += 1) {
    const first = work.order.first(queue.name, "deadlines");
    const record = first === null || first.rank > work.now ? null : work.job(queue.name, first.name);
    if (first === null || record === null) return;
    passDeadline(work, queue, first.name, record);
  }
}

/** Tells the attempt to stop, or ends it if it was told so before. @returns its record if it still runs. */
function passDeadline(work: JobWork, queue: OpenQueue, job: JobName, record: JobRecord): JobRecord | null {
  if (!isStopping(record) && tellsToStopFirst(work))
    return tellToStop(work, queue, job, record, { voidedBy: "timeout" });
  failed(work, queue, job, { ...record, token: 0 }, overdueFailure(record));
  return null;
}

function overdueFailure({ cancelling, voidedBy }: JobRecord): Failure {
  const message =
    cancelling && voidedBy !== "timeout"
      ? "cancelled: the worker did not stop in time"
      : "timeout: the attempt ran longer than the queue allows";
  return { message, retry: true, afterMs: null };
}

/**
 * J36, J37: tells a running attempt to stop: each later heartbeat is answered with `cancel`. The attempt gets its own
 * deadline, because the other jobs of its claim go on renewing the lease. @returns the new record.
 */
export function tellToStop(
  work: JobWork,
  queue: OpenQueue,
  job: JobName,
  record: JobRecord,
  cause: Partial<Pick<JobRecord, "cancelling" | "voidedBy">>,
): JobRecord {
  const wasTold = isStopping(record) && record.deadline > 0;
  const deadline = wasTold ? record.deadline : stoppedBy(work, queue, record) + limits.store.maxSkewMs;
  const after = { ...record, ...cause, deadline };
  if (wasTold && after.cancelling === record.cancelling && after.voidedBy === record.voidedBy) return record;
  work.write(queue, job, record, after);
  tendBy(work, queue, deadline);
  return after;
}

/** The time by which the worker must have stopped: after one lease, or soon after the attempt's timeout if earlier. */
function stoppedBy(work: JobWork, queue: OpenQueue, record: JobRecord): number {
  const timeoutAt = record.deadline === 0 ? Infinity : Math.max(record.deadline, work.now);
  return Math.min(work.now + work.leaseMsOf(queue, record.token), timeoutAt + limits.jobs.jobStopAfterTimeoutMs);
}

/** Fails the attempts under a lease that the worker has not renewed in time. @returns their number. */
export function leaseEnded(work: JobWork, lease: LeaseId): number {
  const jobs = work.jobsOf(lease);
  for (const { queue: name, job } of jobs) {
    const record = work.job(name, job);
    const silent = {
      message: `${jobErrorPhrases.leaseExpired}the worker did not report in time`,
      retry: true,
      afterMs: null,
    };
    const failure = record?.voidedBy === "timeout" ? overdueFailure(record) : silent;
    // The token is cleared, so that a late report is not mistaken for a repeated one.
    if (record !== null) failed(work, work.queue(name), job, { ...record, token: 0 }, failure);
  }
  return jobs.length;
}

export function cancel(work: JobWork, { queue: name, job }: Omit<Of<"cancel">, "type">): QueueResult {
  const record = work.job(name, job);
  if (record === null) return { type: "changed", state: null };
  const queue = work.queue(name);
  if (record.state === "running") {
    if (isBefore040(work)) cancelBefore7(work, queue, job, record);
    else tellToStop(work, queue, job, record, { cancelling: true });
    return { type: "changed", state: "cancelling" };
  }
  return { type: "changed", state: record.state === "waiting" ? abort(work, queue, job, record).state : record.state };
}

/** Cancels a waiting, running or dead job at once. @returns its new record. */
export function abort(work: JobWork, queue: OpenQueue, job: JobName, record: JobRecord): JobRecord {
  const after: JobRecord = { ...record, state: "cancelled", endedAt: work.now, cancelling: false };
  if (record.state === "running") {
    // The token is cleared, so that the worker's next report is refused.
    end(work, queue, job, { ...after, token: 0 });
    return { ...after, token: 0, deadline: 0 };
  }
  work.write(queue, job, record, after);
  endHold(work, queue, record.group, job);
  work.list(queue, record.group);
  return after;
}

/**
 * J14, J38: takes the key from a job. If the job runs, this is its last attempt.
 * @param heir the job that replaces it, or null. @returns true if the job was waiting, and is cancelled now.
 */
export function giveUpKey(work: JobWork, queue: OpenQueue, job: JobName, heir: JobName | null): boolean {
  const record = work.job(queue.name, job);
  if (record === null) return false;
  const lostKey = forgetsLostKeyInOlderLog(work) ? null : (record.key ?? record.lostKey);
  const keyless = { ...record, key: null, lostKey, waitsFor: null };
  const lease = record.state === "running" ? leaseOfClaim(queue.name, revision(record.token)) : null;
  work.write(queue, job, record, keyless, lease);
  if (heir === null || record.state !== "waiting") return false;
  const errors = withError(work, record, `${jobErrorPhrases.replaced}by ${jobId(queue.name, heir)}`);
  abort(work, queue, job, { ...keyless, errors });
  return true;
}

/** J42: makes a delayed job ready now. It keeps its attempts, and its position in an ordered group. */
export function endDelay(work: JobWork, queue: OpenQueue, job: JobName, record: JobRecord): void {
  const after = { ...record, readyAt: work.now };
  work.write(queue, job, record, after);
  // If the job is still in the list `delayed`, the next claim makes it ready.
  if (positionOf(job, after, queue.state)?.list !== "ready") return;
  endHold(work, queue, record.group, job);
  work.list(queue, record.group);
}

/** True if a client may retry the job. Not if it is part of a workflow, or has lost its key to a later job (J38). */
export const mayRetry = ({ state, part, lostKey }: JobRecord): boolean =>
  (state === "dead" || state === "cancelled") && part === null && lostKey === null;

export function retryJob(work: JobWork, queue: OpenQueue, job: JobName, record: JobRecord): void {
  // `createdAt` is reset, so that `startWithinMs` counts from the retry.
  const again = { state: "waiting", attempts: 0, createdAt: work.now, readyAt: 0, endedAt: 0, refusedAt: 0 } as const;
  const movedAt = marksNoRetryInOlderLog(work) ? 0 : work.at;
  const token = clearsToken(work) ? 0 : record.token;
  work.write(queue, job, record, { ...record, ...again, movedAt, token, startedAt: 0 });
  work.list(queue, record.group);
}

export const publicState = ({ state, cancelling }: JobRecord): ChangedState => (cancelling ? "cancelling" : state);

// --- logs from before 0.17.0, which must replay as they did then ---

/** Before 0.17.0, a queue did not note the jobs that wait after an invalid call. */
const notesInvalidCalls = (work: JobWork): boolean => work.hasRulesOf0170;

/** Before 0.6.0, an attempt whose handler had not begun was treated like any other. */
const sparesUnstarted = (work: JobWork): boolean => work.hasRulesOf060;

/** Before 0.4.0, the effects of a repeated report were hashed even if its job was stored as a key. */
const alwaysHashesInOlderLog = (work: JobWork): boolean => !work.hasRulesOf040;

/** Before 0.4.0, a failure or release after the deadline counted as reported, unless the timer came first. */
const enforcesDeadlines = (work: JobWork): boolean => work.hasRulesOf040;

/** Before 0.4.0, a job did not record when and how the push URL had refused it. */
const forgetsRefusalInOlderLog = (work: JobWork): boolean => !work.hasRulesOf040;

/** Before 0.4.0, an attempt failed at its deadline, and was not told to stop first. */
const tellsToStopFirst = (work: JobWork): boolean => work.hasRulesOf040;

/** Before 0.4.0, a job did not record the key that was taken from it. */
const forgetsLostKeyInOlderLog = (work: JobWork): boolean => !work.hasRulesOf040;

/** Before 0.4.0, a job did not record the revision of its retry. */
const marksNoRetryInOlderLog = (work: JobWork): boolean => !work.hasRulesOf040;

const isBefore040 = (work: JobWork): boolean => !work.hasRulesOf040;

/** The rule of stored logs: how semantics below 7 cancel a running job. */
function cancelBefore7(work: JobWork, queue: OpenQueue, job: JobName, record: JobRecord): void {
  const giveUpAt = work.hasJobRows ? work.now + queue.settings.leaseMs : 0;
  const deadline = record.deadline === 0 ? giveUpAt : Math.min(record.deadline, giveUpAt);
  if (record.cancelling && deadline === record.deadline) return;
  const lease = leaseOfClaim(queue.name, revision(record.token));
  work.write(queue, job, record, { ...record, cancelling: true, deadline }, lease);
  if (deadline > 0) tendBy(work, queue, deadline);
}

/** Before 0.3.0, a repeated report was not compared with the effects of the first one. */
const hashesEffects = (work: JobWork): boolean => work.hasJobRows;

const isBefore030 = (work: JobWork): boolean => !work.hasJobRows;

/** Before 0.3.0, only the heartbeat of a running job renewed the lease. */
const renewsInOlderLog = (record: JobRecord, update: AttemptReport["update"]): boolean =>
  record.state === "running" && update.type === "beat";

/** Before 0.3.0, a released job lost the time at which it had become ready. */
const keepsReadyTime = (work: JobWork): boolean => work.hasJobRows;

/** Before 0.3.0, an ordered group did not wait for the retry of its job. */
const holdsGroups = (work: JobWork): boolean => work.hasJobRows;

/** Before 0.3.0, a retried job kept the token of its last attempt. */
const clearsToken = (work: JobWork): boolean => work.hasJobRows;
