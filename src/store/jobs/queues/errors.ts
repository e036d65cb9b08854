/** What a job's record keeps of its earlier attempts (SPEC J60, J93). Must be deterministic (SPEC L3). */
import { Hash } from "../../../support/hash.ts";
import { limits } from "../../../support/limits.ts";
import type { JobName } from "../storage/keys.ts";
import { stackKey } from "../storage/large-fields.ts";
import type { JobError, JobRecord, UncountedAttempt } from "../storage/record.ts";
import type { JobWork, OpenQueue } from "./work.ts";

type Evidence = Pick<JobError, "worker" | "startedAt" | "stack">;

const evidenceOf = ({ worker, startedAt }: JobRecord): Omit<Evidence, "stack"> => ({
  ...(worker === null ? {} : { worker }),
  ...(startedAt === 0 ? {} : { startedAt }),
});

/** J93: the record with its running attempt as one that does not count. The oldest ones are dropped. */
export function withUncounted(work: JobWork, record: JobRecord, reason: UncountedAttempt["reason"]): JobRecord {
  if (keepsNoUncountedInOlderLog(work)) return record;
  const attempt = { attempt: record.attempts, at: work.now, reason, ...evidenceOf(record) };
  return { ...record, uncounted: [...record.uncounted, attempt].slice(-limits.jobs.jobUncounted) };
}

/** The job's errors with one more. The oldest ones are dropped. */
export function withError(work: JobWork, record: JobRecord, message: string, evidence?: Evidence): readonly JobError[] {
  const most = keepsFewerErrorsInOlderLog(work) ? limits.jobs.jobErrors : limits.jobs.jobFailures;
  return [...record.errors, { attempt: record.attempts, at: work.now, message, ...evidence }].slice(-most);
}

/** Like `withError`, for the running attempt. Stores the stack, unless an earlier attempt had the same one. */
export function withFailure(
  work: JobWork,
  queue: OpenQueue,
  job: JobName,
  record: JobRecord,
  { message, stack }: { readonly message: string; readonly stack?: string | undefined },
): readonly JobError[] {
  if (keepsNoEvidenceInOlderLog(work)) return withError(work, record, message);
  const evidence = evidenceOf(record);
  if (stack === undefined) return withError(work, record, message, evidence);
  const hash = new Hash();
  hash.add(stack);
  const id = hash.hex();
  if (!record.errors.some((error) => error.stack === id))
    work.put(stackKey(queue.name, job, id), JSON.stringify(stack));
  return withError(work, record, message, { ...evidence, stack: id });
}

// --- logs from before 0.6.0, which must replay as they did then ---

/** Before 0.6.0, a job did not record its released and snoozed attempts. */
const keepsNoUncountedInOlderLog = (work: JobWork): boolean => !work.hasRulesOf060;

/** Before 0.4.0, a job kept fewer errors. */
const keepsFewerErrorsInOlderLog = (work: JobWork): boolean => !work.hasRulesOf040;

/** Before 0.4.0, the error of an attempt had no worker, start time or stack. */
const keepsNoEvidenceInOlderLog = (work: JobWork): boolean => !work.hasRulesOf040;
