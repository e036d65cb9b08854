/** Reads how many attempts jobs may have, so that a worker can log what follows a failed attempt. */
import { limits } from "../../../src/support/limits.ts";
import { mostAttempts } from "../../../src/store/jobs/queues/attempts.ts";
import type { AttemptReport } from "../../../src/store/jobs/queues/job-commands.ts";
import { jobId } from "../../../src/store/jobs/storage/keys.ts";
import type { RequestContext } from "../../context.ts";
import { Problem } from "../../http/responses/problems.ts";
import { jobsNamed } from "./jobs.ts";
import { queueNamed } from "./queues.ts";

/**
 * A worker serves one queue, so only the queue of the first failure is read. The reports are applied at the same
 * time, so a failed read must not fail the request (SPEC U1).
 * @returns the limits by job id, as far as they could be read.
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
    return new Map(jobs.map(({ job, record }) => [jobId(queue, job), mostAttempts(view, record)]));
  } catch (error) {
    if (error instanceof Problem) return new Map();
    throw error;
  }
}
