/** The keys of job queues. A queue's settings and its wake-up key share a prefix, which waiting workers watch. */
import { leaseId, revision, type ByteString, type LeaseId, type Revision } from "../../../support/brand.ts";
import { byteString, bytesOf, isAscii, textOf, utf8 } from "../../../support/bytes.ts";
import { limits } from "../../../support/limits.ts";
import { jobPrefixes, jobSpaceOf, type JobSpace } from "../../shared/key-space.ts";

/** The last part of a job's key: the revision that created it, and its index in that request. Sorts by age. */
export type JobName = string;

const revisionDigits = 16;
const indexDigits = 4;

export const within = (space: JobSpace, queue: string, rest: string): ByteString =>
  `${jobPrefixes[space]}${queue}\0${isAscii(rest) ? rest : byteString(utf8(rest))}` as ByteString;

/** The key of a queue's state, such as its counts of jobs. */
export const stateKey = (queue: string): ByteString => `${jobPrefixes["queue-state"]}${queue}` as ByteString;
export const groupKey = (queue: string, group: string): ByteString => within("group", queue, group);
/** The prefix of the keys whose change can make a job available to waiting workers. */
export const signals = (queue: string): ByteString => within("signal", queue, "");
export const settingsKey = (queue: string): ByteString => within("signal", queue, "s");
export const wakeKey = (queue: string): ByteString => within("signal", queue, "w");
/** Its value is the name of the job that has this client-chosen key, or a kept key (`kept-key.ts`). */
export const uniqueKey = (queue: string, key: string): ByteString => within("unique-job", queue, key);
/** The data of a job, if it is too large for its record. */
export const dataKey = (queue: string, job: JobName): ByteString => within("job-data", queue, job);
export const recordKey = (queue: string, job: JobName): ByteString => within("job", queue, job);

export const jobName = (at: Revision, index: number): JobName =>
  at.toString(16).padStart(revisionDigits, "0") + index.toString(16).padStart(indexDigits, "0");

/** Only a restore from a backup makes revisions as high as this. */
const highRevision = 1e11;

/** A safe integer that orders jobs as their names do. The index (below 10,000) is left out from `highRevision` on. */
export function ageOf(job: JobName): number {
  const at = Number.parseInt(job.slice(0, revisionDigits), 16);
  return at < highRevision ? at * 10_000 + Number.parseInt(job.slice(revisionDigits), 16) : highRevision * 10_000 + at;
}

/** @returns the parts of a key of one of the kinds above, or null for a key outside of this space. */
export function partsOf(
  key: ByteString,
): { readonly kind: JobSpace; readonly queue: string; readonly rest: string } | null {
  const kind = jobSpaceOf(key);
  if (kind === null) return null;
  const [queue = ""] = key.slice(2).split("\0", 1);
  const rest = key.slice(queue.length + 3);
  return { kind, queue, rest: isAscii(rest) ? rest : (textOf(bytesOf(rest)) ?? "") };
}

// --- ids ---

export const isQueueName = (name: unknown): name is string =>
  typeof name === "string" &&
  name.length <= limits.jobs.queueNameCharacters &&
  /^[A-Za-z0-9][A-Za-z0-9_.-]*$/.test(name);

const jobPattern = new RegExp(`^[0-9a-f]{${revisionDigits + indexDigits}}$`);
export const isJobName = (name: unknown): name is JobName => typeof name === "string" && jobPattern.test(name);

/** The id that clients see: the queue, the revision and the index. */
export const jobId = (queue: string, job: JobName): string =>
  `${queue}:${Number.parseInt(job.slice(0, revisionDigits), 16)}-${Number.parseInt(job.slice(revisionDigits), 16)}`;

export function jobOfId(id: string): { readonly queue: string; readonly job: JobName } | null {
  const [, queue, at, index] = /^([^:]+):([1-9][0-9]{0,15})-(0|[1-9][0-9]{0,3})$/.exec(id) ?? [];
  if (!isQueueName(queue) || !Number.isSafeInteger(Number(at))) return null;
  return { queue, job: jobName(revision(Number(at)), Number(index)) };
}

// --- leases ---

export const jobLeasePrefix = "jobs/";

/** The lease of all jobs that a worker got with one request (a "claim"). */
export const leaseOfClaim = (queue: string, token: Revision): LeaseId => leaseId(`${jobLeasePrefix}${queue}/${token}`);
/** The prefix of the lease ids of all claims on the queue. */
export const leasesOf = (queue: string): string => `${jobLeasePrefix}${queue}/`;
export const isJobLease = (lease: LeaseId): boolean => lease.startsWith(jobLeasePrefix);
