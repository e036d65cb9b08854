/**
 * Adds jobs to a queue, and gives them to workers that ask for jobs ("claims"). The order: the highest priority first,
 * then the groups of jobs in turn, then the oldest job. One claim in ten takes the oldest job of any priority. Must be
 * deterministic (SPEC L3).
 */
import { assert } from "../../../support/assert.ts";
import type { Revision } from "../../../support/brand.ts";
import { utf8, utf8Length } from "../../../support/bytes.ts";
import { limits } from "../../../support/limits.ts";
import type { Leases } from "../../engine/leases/leases.ts";
import type { BatchContext } from "../../engine/key-changes.ts";
import { giveUpKey, mostAttempts } from "./attempts.ts";
import { deleteJob, isDoomed } from "./bulk.ts";
import { leftLastAttempt } from "./exchange.ts";
import { countStart, endHold, freeGroups, isBlocked, isTurnOfOldest, oldestOf } from "./groups.ts";
import { keepsKey, notAdded } from "./job-keys.ts";
import { freeKey } from "./kept-keys.ts";
import { dataKey, leaseOfClaim, uniqueKey, type JobName } from "../storage/keys.ts";
import { sizeOfJob } from "../storage/large-fields.ts";
import { queueAllowsAt } from "./next-start.ts";
import { positionOf } from "../storage/order.ts";
import { pausedMsSince } from "./pauses.ts";
import { probeFor, type NextJob } from "./push-backoff.ts";
import { tendBy } from "./queue-timer.ts";
import { hasStarted, jobOf, waitsSince, type JobRecord, type PartOfRun } from "../storage/record.ts";
import { predecessorOf } from "./successors.ts";
import type { JobWork, OpenQueue } from "./work.ts";
import type { AddedJob, ExchangeResult, QueueResult, QueueJobCommand, NewJob } from "./job-commands.ts";
import { nextJobIn020 } from "./version-0.2.ts";
import { jobErrorPhrases } from "../../../support/text/phrases.ts";

type Of<Type extends QueueJobCommand["type"]> = Extract<QueueJobCommand, { readonly type: Type }>;

/** @returns "queue-full" if not all jobs fit. Then nothing is added. */
export function addJobs(work: JobWork, command: Of<"add">): QueueResult | "queue-full" {
  const queue = work.queue(command.queue);
  if (!hasRoomFor(work, command)) return "queue-full";
  return { type: "added", jobs: command.jobs.map((job) => addJob(work, queue, job)) };
}

export function hasRoomFor(work: JobWork, { queue, jobs }: Of<"add">): boolean {
  const room = work.roomIn(queue);
  const isNew = (job: NewJob): boolean => {
    const known = job.key === null ? null : work.named(queue, job.key);
    return known === null || !keepsKey(work, work.queue(queue), known, job);
  };
  return jobs.length <= room || jobs.filter(isNew).length <= room;
}

/** @param dataBytes the size of the job's data, including the texts that it shares with other jobs of its workflow. */
export function addJob(
  work: JobWork,
  queue: OpenQueue,
  job: NewJob,
  part: PartOfRun | null = null,
  dataBytes = utf8Length(job.data),
): AddedJob {
  const name = work.nextName();
  const { data, key, group, priority, delayMs, attemptsMax } = job;
  const holder = key === null ? null : work.named(queue.name, key);
  if (holder !== null && keepsKey(work, queue, holder, job)) return notAdded(work, queue, holder, job);
  const isKept = key !== null && holder !== null && typeof holder !== "string";
  if (isKept) freeKey(work, uniqueKey(queue.name, key), holder.until);
  const known = typeof holder === "string" ? holder : null;
  const waitsFor = known === null ? null : predecessorOf(work, queue, known);
  const isReplaced = known !== null && giveUpKey(work, queue, known, job.replaces === true ? name : null);
  const isInline = dataBytes <= limits.jobs.jobInlineBytes;
  const record = jobOf({
    data: isInline ? data : null,
    ...{ dataBytes, key, waitsFor, group, priority, attemptsMax, part, createdAt: work.now },
    readyAt: delayMs === 0 ? 0 : work.now + delayMs,
  });
  if (!isInline) work.put(dataKey(queue.name, name), utf8(data));
  if (key !== null) work.put(uniqueKey(queue.name, key), utf8(name));
  work.write(queue, name, null, record);
  if (delayMs === 0) work.list(queue, group);
  return { job: name, created: true, conflict: false, ...(isReplaced ? { replaced: known } : {}) };
}

export function claimJobs(
  work: JobWork,
  { queue: name, max, worker, leaseGroup }: Of<"claim">,
  leases: Leases,
  context: BatchContext,
  isHeld = false,
): ExchangeResult["claimed"] {
  const queue = work.queue(name);
  makeReady(work, queue);
  lookAtParked(work, queue);
  if (holdsGroups(work)) freeGroups(work, queue);
  const { leaseMs, timeoutMs } = queue.settings;
  const deadline = timeoutMs === null ? 0 : work.now + timeoutMs;
  const jobs: JobName[] = [];
  const lease = leaseOfClaim(name, work.at);
  let bytes = 0;
  let ended = 0;
  let isLeft = false;
  while (jobs.length < max && queueAllowsAt(queue) <= work.now && ended < limits.jobs.jobsMovedPerClaim) {
    const found = isBefore030(work) ? nextJobIn020(work, queue) : nextJob(work, queue);
    if (found === null) break;
    // While a push URL refuses jobs, `probeFor` picks the job to try. That reads many jobs, so a claim does it once.
    const { job, record } = ended === 0 ? probeFor(work, queue, found) : found;
    if (isDoomed(queue, job, record)) {
      deleteJob(work, queue, job, record);
      ended += 1;
      continue;
    }
    if (isTooOld(work, queue, record)) {
      work.write(queue, job, record, { ...record, state: "dead", endedAt: work.now, errors: [expired(work.now)] });
      work.list(queue, record.group);
      ended += 1;
      continue;
    }
    // J17: the worker of a claim that has waited may be gone, so such a claim must not use the job's last attempt.
    isLeft = isHeld && record.attempts + 1 >= mostAttempts(queue, record);
    if (isLeft) break;
    // The whole job is measured, because its errors and checkpoint are part of the answer, too.
    bytes += sizeOfJob(record);
    if (jobs.length > 0 && bytes > limits.jobs.claimedBytes) break;
    // The lease is granted before the first job is written, because the job is tied to it.
    if (jobs.length === 0) leases.grantToClaim(lease, { ttlMs: leaseMs, group: leaseGroup }, context);
    const attempts = record.attempts + 1;
    const startedAt = lacksStartTimeInOlderLog(work) ? 0 : work.now;
    const attempt = { attempts, token: work.at, worker, deadline, startedAt };
    work.write(queue, job, record, { ...record, state: "running", ...attempt, snoozed: false }, lease);
    if (deadline > 0) tendBy(work, queue, deadline);
    serve(work, queue, record.group);
    jobs.push(job);
  }
  work.forgetOld(queue, 2);
  const answer = { type: "claimed", jobs, leaseMs, token: jobs.length === 0 ? (0 as Revision) : work.at } as const;
  if (jobs.length === 0 && isLeft) return { ...answer, next: leftLastAttempt };
  // Ending an expired job may make its workflow add another job, so the worker should ask again at once.
  if (jobs.length === 0 && ended > 0) return { ...answer, next: work.now };
  if (jobs.length === 0) return { ...answer, next: nextTime(work, queue) };
  return { ...answer, next: null, ...(timeoutMs !== null && reportsTimeout(work) ? { timeoutMs } : {}) };
}

/** Moves the delayed jobs whose time has come to the ready jobs, in the order of their times. */
function makeReady(work: JobWork, queue: OpenQueue): void {
  const groups = new Set<string>();
  for (let moved = 0; moved < limits.jobs.jobsMovedPerClaim; moved += 1) {
    const first = work.order.first(queue.name, "delayed");
    if (first === null) break;
    const { rank, name } = first;
    if (rank > work.now) break;
    const record = work.job(queue.name, name);
    assert(record !== null, "J3 a delayed job has a record");
    const before = positionOf(name, record, queue.state);
    queue.state = { ...queue.state, movedTo: [rank, name] };
    const after = positionOf(name, record, queue.state);
    if (before !== null) work.order.remove(queue.name, before, name);
    if (after !== null) work.order.add(queue.name, after, name);
    endHold(work, queue, record.group, name);
    groups.add(record.group);
  }
  for (const group of groups) work.list(queue, group);
}

/** After `perGroup` has changed, rechecks the groups that semantics below 4 have set aside ("parked") at their limit. */
function lookAtParked(work: JobWork, queue: OpenQueue): void {
  const { perGroup } = queue.settings;
  if (queue.state.perGroup === perGroup) return;
  const parked = work.order.page(queue.name, "parked", { after: null, limit: limits.jobs.jobsMovedPerClaim });
  for (const { name } of parked) work.list(queue, name);
  if (parked.length < limits.jobs.jobsMovedPerClaim) queue.state = { ...queue.state, perGroup };
}

/** The next job that may start. Blocked groups that are met on the way leave the list `groups`. */
function nextJob(work: JobWork, queue: OpenQueue): NextJob | null {
  const { order } = work;
  const takesOldest = isTurnOfOldest(queue);
  for (let skipped = 0; skipped < limits.jobs.jobsMovedPerClaim; skipped += 1) {
    const oldest = takesOldest ? oldestOf(order, queue.name, oldestGroups(work, queue)) : null;
    const group = oldest?.group ?? order.first(queue.name, "groups")?.name;
    if (group === undefined) return null;
    if (isBlocked(work, queue, group)) {
      work.list(queue, group);
      continue;
    }
    const job = oldest?.job ?? order.first(queue.name, "ready", group)?.name;
    const record = job === undefined ? null : work.job(queue.name, job);
    if (job !== undefined && record !== null) return { job, record };
    work.list(queue, group);
  }
  return null;
}

/** Two candidates for the group with the oldest job: the first of the list `oldest`, and the jobs without a group. */
const oldestGroups = ({ order }: JobWork, { name, state }: OpenQueue): readonly (string | undefined)[] => [
  order.first(name, "oldest")?.name,
  state.ungrouped.rank === null ? undefined : "",
];

/** Counts the start of a job, and moves its group behind the other groups of the same priority. */
function serve(work: JobWork, queue: OpenQueue, group: string): void {
  work.addRunning(queue, group, 1);
  countStart(work, queue, group);
  const isAlone = work.order.page(queue.name, "groups", { after: null, limit: 2 }).length < 2;
  const { turn, claims } = queue.state;
  queue.state = { ...queue.state, claims: claims + 1, turn: isAlone ? turn : turn + 1 };
  work.list(queue, group, queue.state.turn);
}

function isTooOld(work: JobWork, { settings, state }: OpenQueue, record: JobRecord): boolean {
  if (isBefore030(work) ? hasStartedInOlderLog(record) : hasStarted(record)) return false;
  const since = waitsSince(record);
  return work.now > since + pausedMsSince(state, since) + settings.startWithinMs;
}

const expired = (at: number) => ({
  attempt: 0,
  at,
  message: `${jobErrorPhrases.expired}no worker took the job in time`,
});

/** The time at which a claim that found no job should be repeated, if nothing changes before. Null: never. */
function nextTime(work: JobWork, queue: OpenQueue): number | null {
  const next = work.nextClaimAt(queue);
  return next === Infinity ? null : next;
}

// --- logs from before 0.4.0, which must replay as they did then ---

/** Before 0.4.0, an attempt did not record when it started. */
const lacksStartTimeInOlderLog = (work: JobWork): boolean => !work.hasRulesOf040;

/** Before 0.4.0, the answer to a claim did not name the queue's timeout. */
const reportsTimeout = (work: JobWork): boolean => work.hasRulesOf040;

/** Before 0.3.0, no job blocked its group. */
const holdsGroups = (work: JobWork): boolean => work.hasJobRows;

const isBefore030 = (work: JobWork): boolean => !work.hasJobRows;

/** Before 0.3.0, a job had started only if one of its attempts counted. */
const hasStartedInOlderLog = (record: JobRecord): boolean => record.attempts > 0;
