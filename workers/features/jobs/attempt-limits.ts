/** Reads how many attempts jobs may have, so that a worker can log what follows a failed attempt. */
import { limits } from "../../../src/support/limits.ts";
import { mostAttempts } from "../../../src/store/jobs/queues/attempts.ts";
import type { AttemptReport } from "../../../src/store/jobs/queues/job-commands.ts";
import { jobId } from "../../../src/store/jobs/storage/keys.ts";
import type { JobRecord } from "../../../src/store/jobs/storage/record.ts";
import type { RequestContext } from "../../context.ts";
import { Problem } from "../../http/responses/problems.ts";
import { jobsNamed } from "./jobs.ts";
import { queueNamed } from "./queues.ts";

/**
 * A worker serves one queue, so only the queue of the first failure is read. The reports are applied at the same
 * time, so a failed read must not fail the request (SPEC U1).
 * @returns the limits by job id, as far as they could be read, and as far as they tell what follows the failure.
 */
export async function attemptLimitsOf(
  context: RequestContext,
  reports: readonly AttemptReport[],
): Promise<ReadonlyMap<string, number>> {
  const failed = reports.filter(({ update }) => update.type === "failed");
  const queue = failed[0]?.queue;
  if (queue === undefined) return new Map();
  const names = failed.flatMap((one) => (one.queue === queue ? [one.job] : [])).slice(0, limits.jobs.claimedJobs);
  const consistency = { type: "linearizable" } as const;
  try {
    const [view, { jobs }] = await Promise.all([
      queueNamed(context, consistency, queue),
      jobsNamed(context, consistency, queue, names),
    ]);
    const limited = jobs.filter(({ record }) => followsLimit(record, mostAttempts(view, record)));
    return new Map(limited.map(({ job, record }) => [jobId(queue, job), mostAttempts(view, record)]));
  } catch (error) {
    if (error instanceof Problem) return new Map();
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
