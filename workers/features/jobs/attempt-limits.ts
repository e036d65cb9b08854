/** Reads how many attempts jobs may have and have used, so that a worker can log a failed attempt and what follows it. */
import type { Consistency } from "../../../src/replica/messages.ts";
import type { Revision } from "../../../src/support/brand.ts";
import { limits } from "../../../src/support/limits.ts";
import { mostAttempts } from "../../../src/store/jobs/queues/attempts.ts";
import type { AttemptReport, ReportStatus } from "../../../src/store/jobs/queues/job-commands.ts";
import { jobId } from "../../../src/store/jobs/storage/keys.ts";
import type { JobRecord } from "../../../src/store/jobs/storage/record.ts";
import type { RequestContext } from "../../context.ts";
import { Problem } from "../../http/responses/problems.ts";
import { jobsNamed } from "./jobs.ts";
import { queueNamed } from "./queues.ts";

export interface AttemptCounts {
  readonly attemptLimit: number;
  readonly failedAttempts?: number;
}

/**
 * Reads while the reports are applied.
 * @returns the limits of the jobs whose reports have `failed`, by job id.
 */
export async function attemptLimitsOf(
  context: RequestContext,
  reports: readonly AttemptReport[],
): Promise<ReadonlyMap<string, AttemptCounts>> {
  const failed = reports.filter(({ update }) => update.type === "failed");
  const found = await limitedJobs(context, { type: "linearizable" }, failed);
  return new Map(found.map(({ id, attemptLimit }) => [id, { attemptLimit }]));
}

/**
 * J74: tells a worker whose renewals were refused whether these attempts have failed, or were cancelled or given back.
 * This read follows the reports. So it is left out if it would delay the answer to a report that still counts.
 * @param atLeast the revision at which the reports were applied.
 */
export async function countsAfterRenewals(
  context: RequestContext,
  reports: readonly AttemptReport[],
  statuses: readonly ReportStatus[],
  atLeast: Revision,
): Promise<ReadonlyMap<string, AttemptCounts>> {
  if (!statuses.every((status) => status === "lost" || status === "voided")) return new Map();
  const renewals = reports.filter(({ update }) => update.type === "beat");
  const found = await limitedJobs(context, { type: "session", atLeast }, renewals);
  return new Map(
    found.map(({ id, record, attemptLimit }) => [id, { attemptLimit, failedAttempts: failedAttemptsOf(record) }]),
  );
}

/** Each attempt that counts has failed, unless it is done or can still succeed. */
function failedAttemptsOf({ state, voidedBy, attempts }: JobRecord): number {
  const isLastSound = state === "done" || (state === "running" && voidedBy === null);
  return isLastSound ? attempts - 1 : attempts;
}

interface LimitedJob {
  readonly id: string;
  readonly record: JobRecord;
  readonly attemptLimit: number;
}

/**
 * A worker serves one queue, so only the queue of the first report is read. The reports are applied in any case, so a
 * failed read must not fail the request (SPEC U1).
 * @returns the jobs as far as they could be read, and as far as their limits tell what follows a failure.
 */
async function limitedJobs(
  context: RequestContext,
  consistency: Consistency,
  reports: readonly AttemptReport[],
): Promise<readonly LimitedJob[]> {
  const queue = reports[0]?.queue;
  if (queue === undefined) return [];
  const names = reports.flatMap((one) => (one.queue === queue ? [one.job] : [])).slice(0, limits.jobs.claimedJobs);
  try {
    const [view, { jobs }] = await Promise.all([
      queueNamed(context, consistency, queue),
      jobsNamed(context, consistency, queue, names),
    ]);
    return jobs
      .map(({ job, record }) => ({ id: jobId(queue, job), record, attemptLimit: mostAttempts(view, record) }))
      .filter(({ record, attemptLimit }) => followsLimit(record, attemptLimit));
  } catch (error) {
    if (error instanceof Problem) return [];
    throw error;
  }
}

/**
 * False if the failure leaves the job cancelled, because the job was cancelled or has lost its key (SPEC J38). A worker
 * would conclude from the limit that such a job is retried or dead. The record may be from before or after the report.
 */
function followsLimit({ state, cancelling, lostKey, attempts }: JobRecord, limit: number): boolean {
  if (cancelling || state === "cancelled") return false;
  return lostKey === null || attempts >= limit;
}
