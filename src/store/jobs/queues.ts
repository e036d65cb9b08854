/**
 * Adds jobs to a queue, and gives them to workers. The order: the highest priority first, then the groups in turn, then
 * the oldest job. One claim in ten takes the oldest job of any priority. Part of the store, so it depends on the log
 * only (SPEC L3).
 */
import { assert } from "../../support/assert.ts";
import type { Revision } from "../../support/brand.ts";
import { asBytes, utf8, utf8Length } from "../../support/bytes.ts";
import type { BytesOrText } from "../../support/bytes.ts";
import { limits } from "../../support/limits.ts";
import type { Leases } from "../leases/leases.ts";
import type { BatchContext } from "../keys/key-changes.ts";
import type { Added, JobResult, JobCommand, NewJob } from "./commands.ts";
import { dataKey, leaseOfClaim, uniqueKey } from "./keys.ts";
import type { JobName } from "./keys.ts";
import { positionOf, priorityRankOf, rankOfGroup } from "./order.ts";
import type { JobOrder, Placed } from "./order.ts";
import { jobOf, packJob } from "./record.ts";
import type { JobRecord, PartOfRun } from "./record.ts";
import type { JobWork, OpenQueue } from "./work.ts";

type Of<Type extends JobCommand["type"]> = Extract<JobCommand, { readonly type: Type }>;

/** @returns "queue-full" if not all jobs have space. Then nothing is added. */
export function addJobs(work: JobWork, { queue: name, jobs }: Of<"add">): JobResult | "queue-full" {
  const queue = work.queue(name);
  const room = work.roomIn(name);
  const isNew = ({ key }: NewJob): boolean => key === null || work.named(name, key) === null;
  if (jobs.length > room && jobs.filter(isNew).length > room) return "queue-full";
  return { type: "added", jobs: jobs.map((job) => addJob(work, queue, job)) };
}

export function addJob(work: JobWork, queue: OpenQueue, job: NewJob, part: PartOfRun | null = null): Added {
  const name = work.nextName();
  const { data, key, group, priority, delayMs, attemptsMax } = job;
  const known = key === null ? null : work.named(queue.name, key);
  if (known !== null) return { job: known, created: false, conflict: !isSame(work, queue, known, job) };
  const dataBytes = utf8Length(data);
  const isInline = dataBytes <= limits.jobInlineBytes;
  const record = jobOf({
    data: isInline ? data : null,
    ...{ dataBytes, key, group, priority, attemptsMax, part, createdAt: work.now },
    readyAt: delayMs === 0 ? 0 : work.now + delayMs,
  });
  if (!isInline) work.put(dataKey(queue.name, name), utf8(data));
  if (key !== null) work.put(uniqueKey(queue.name, key), utf8(name));
  work.write(queue, name, null, record);
  if (delayMs === 0) work.list(queue, group);
  return { job: name, created: true, conflict: false };
}

/** The same key for another job is a mistake of the client. The delay may differ: it is counted from each request. */
function isSame(work: JobWork, queue: OpenQueue, name: JobName, job: NewJob): boolean {
  const known = work.job(queue.name, name);
  if (known === null || known.group !== job.group || known.priority !== job.priority) return false;
  return known.dataBytes === utf8Length(job.data) && textIn(work.dataOf(queue.name, name, known)) === job.data;
}

const decoder = new TextDecoder();
const textIn = (data: BytesOrText): string => (typeof data === "string" ? data : decoder.decode(asBytes(data)));

export function claimJobs(
  work: JobWork,
  { queue: name, max, worker, leaseGroup }: Of<"claim">,
  leases: Leases,
  context: BatchContext,
): JobResult {
  const queue = work.queue(name);
  makeReady(work, queue);
  lookAtParked(work, queue);
  const { concurrency, leaseMs } = queue.settings;
  const free = concurrency === null ? max : Math.min(max, concurrency - queue.state.running);
  const jobs: JobName[] = [];
  const lease = leaseOfClaim(name, work.at);
  let bytes = 0;
  let ended = 0;
  while (jobs.length < free && ended < limits.jobsMovedPerClaim) {
    const found = nextJob(work, queue);
    if (found === null) break;
    const { job, record } = found;
    if (isTooOld(record, queue, work.now)) {
      work.write(queue, job, record, { ...record, state: "dead", endedAt: work.now, errors: [expired(work.now)] });
      work.list(queue, record.group);
      ended += 1;
      continue;
    }
    // Errors and the checkpoint are part of the answer, too.
    bytes += packJob(record).length + record.dataBytes;
    if (jobs.length > 0 && bytes > limits.claimedBytes) break;
    // The lease exists before its first job, which is tied to it.
    if (jobs.length === 0) leases.renew(lease, { ttlMs: leaseMs, group: leaseGroup }, context);
    const attempts = record.attempts + 1;
    work.write(queue, job, record, { ...record, state: "running", attempts, token: work.at, worker }, lease);
    serve(work, queue, record.group);
    jobs.push(job);
  }
  work.forgetOld(queue, 2);
  const answer = { type: "claimed", jobs, leaseMs, token: jobs.length === 0 ? (0 as Revision) : work.at } as const;
  // The end of an expired job may let its run add another one.
  if (jobs.length === 0 && ended > 0) return { ...answer, next: work.now };
  return { ...answer, next: jobs.length === 0 ? nextTime(work, queue, free) : null };
}

/** Delayed jobs whose time has come join the others, in the order of their times. */
function makeReady(work: JobWork, queue: OpenQueue): void {
  const groups = new Set<string>();
  for (let moved = 0; moved < limits.jobsMovedPerClaim; moved += 1) {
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
    groups.add(record.group);
  }
  for (const group of groups) work.list(queue, group);
}

/** Another limit for each group may let the parked ones start a job. */
function lookAtParked(work: JobWork, queue: OpenQueue): void {
  const { perGroup } = queue.settings;
  if (queue.state.perGroup === perGroup) return;
  const parked = work.order.page(queue.name, "parked", { after: null, limit: limits.jobsMovedPerClaim });
  for (const { name } of parked) work.list(queue, name);
  if (parked.length < limits.jobsMovedPerClaim) queue.state = { ...queue.state, perGroup };
}

/** The next job that may start. Groups that may not start another one leave the list until one of their jobs has ended. */
function nextJob(work: JobWork, queue: OpenQueue): { readonly job: JobName; readonly record: JobRecord } | null {
  const { perGroup } = queue.settings;
  const takesOldest = queue.state.claims % limits.oldestEvery === limits.oldestEvery - 1;
  for (;;) {
    const oldest = takesOldest ? oldestOf(work.order, queue.name) : null;
    const group = oldest?.group ?? work.order.first(queue.name, "groups");
    if (group === null) return null;
    if (perGroup !== null && work.group(queue, group.name).running >= perGroup) {
      work.park(queue, group.name);
      continue;
    }
    const first = oldest?.job ?? work.order.first(queue.name, "ready", group.name);
    const record = first === null ? null : work.job(queue.name, first.name);
    if (first !== null && record !== null) return { job: first.name, record };
    work.list(queue, group.name);
  }
}

/** Of the groups that are next in each priority, the one with the oldest job, and that job. */
export function oldestOf(order: JobOrder, queue: string): { readonly group: Placed; readonly job: Placed } | null {
  const groups = firstOfEach((from) => order.first(queue, "groups", "", rankOfGroup(from, 0)), priorityRankOf);
  const found = groups.flatMap((group) =>
    firstOfEach((from) => order.first(queue, "ready", group.name, from), Number).map((job) => ({
      group,
      job,
    })),
  );
  const names = found.map(({ job }) => job.name).toSorted();
  return found.find(({ job }) => job.name === names[0]) ?? null;
}

/** The first row of each priority. */
function firstOfEach(first: (from: number) => Placed | null, priorityOf: (rank: number) => number): readonly Placed[] {
  const found: Placed[] = [];
  for (let one = first(0); one !== null; one = first(priorityOf(one.rank) + 1)) found.push(one);
  return found;
}

/** The group goes behind the others of its priority. */
function serve(work: JobWork, queue: OpenQueue, group: string): void {
  work.addRunning(queue, group, 1);
  const isAlone = work.order.page(queue.name, "groups", { after: null, limit: 2 }).length < 2;
  const { turn, claims } = queue.state;
  queue.state = { ...queue.state, claims: claims + 1, turn: isAlone ? turn : turn + 1 };
  work.list(queue, group, queue.state.turn);
}

const isTooOld = ({ attempts, createdAt, readyAt }: JobRecord, { settings }: OpenQueue, now: number): boolean =>
  attempts === 0 && now > Math.max(createdAt, readyAt) + settings.startWithinMs;

const expired = (at: number) => ({ attempt: 0, at, message: "expired: no worker took the job in time" });

/** When a claim without a job should be repeated, if nothing happens before. */
function nextTime(work: JobWork, queue: OpenQueue, free: number): number | null {
  if (free > 0 && work.order.first(queue.name, "groups") !== null) return work.now;
  const next = work.nextDelayed(queue.name);
  return next === Infinity ? null : next;
}
