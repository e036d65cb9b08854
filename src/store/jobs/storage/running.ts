/**
 * Which jobs run under the lease of a claim (a worker's request for jobs). A job that is a row is in its queue's list
 * `running`. A job that is still stored as a key is tied to the lease. Both sort by lease id, then job name.
 */
import { revision, type ByteString, type LeaseId } from "../../../support/brand.ts";
import { limits } from "../../../support/limits.ts";
import type { LeaseTie } from "../../engine/leases/leases.ts";
import { jobPrefixes } from "../../shared/key-space.ts";
import type { JobTables } from "./tables.ts";
import { leaseOfClaim, leasesOf, partsOf, recordKey, type JobName } from "./keys.ts";
import { rowIn, type OrderRow } from "./order.ts";
import type { JobRecord } from "./record.ts";

type Tables = Pick<JobTables, "jobOrder" | "jobRows" | "leases">;

export interface RunningJob {
  readonly queue: string;
  readonly job: JobName;
}

/** A space sorts before every digit, so these names have the same order as the ids of the leases. */
const nameIn = (token: number | string, job: JobName): string => `${token} ${job}`;

export const runningRow = (queue: string, job: JobName, { state, token }: JobRecord): OrderRow | null =>
  state === "running" ? rowIn(queue, "running", 0, nameIn(token, job)) : null;

/** The next running jobs of a queue, each as its lease and the key of its record. */
export function runningAfter(
  { jobOrder, leases }: Tables,
  queue: string,
  after: LeaseTie | null,
  limit: number,
): LeaseTie[] {
  const prefix = leasesOf(queue);
  const { lease, key } = after ?? { lease: prefix, key: "\0" as ByteString };
  const tied = leases.tiesAfter({ lease, key }, limit).filter((one) => one.lease.startsWith(prefix));
  const last = { rank: 0, name: nameIn(lease.slice(prefix.length), partsOf(key)?.rest ?? "") };
  const listed = jobOrder.page(queue, "running", { after: last, limit }).map(({ name }): LeaseTie => {
    const [token, job = ""] = name.split(" ");
    return { lease: `${prefix}${token}`, key: recordKey(queue, job) };
  });
  const textOf = (tie: LeaseTie): string => nameIn(tie.lease, tie.key);
  return [...tied, ...listed].toSorted((a, b) => (textOf(a) < textOf(b) ? -1 : 1)).slice(0, limit);
}

export function jobsOfLease(tables: Tables, lease: LeaseId): readonly RunningJob[] {
  const [, queue = ""] = lease.split("/");
  return runningAfter(tables, queue, { lease, key: "\0" as ByteString }, limits.jobs.claimedJobs)
    .filter((tie) => tie.lease === lease)
    .map(({ key }) => ({ queue, job: partsOf(key)?.rest ?? "" }));
}

/** Ends the lease of a claim if none of its jobs runs any more. */
export function endClaimIfDone({ jobOrder, jobRows, leases }: Tables, queue: string, token: number): void {
  const before = nameIn(token, "");
  const [next] = jobOrder.page(queue, "running", { after: { rank: 0, name: before }, limit: 1 });
  if (next?.name.startsWith(before) === true) return;
  const lease = leaseOfClaim(queue, revision(token));
  if (jobRows.mayHaveKeys(jobPrefixes.job)) leases.endIfUnused(lease);
  else leases.endWithoutKeys(lease);
}
