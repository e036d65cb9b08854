/** The attempts at a job, as `GET /jobs/{id}` shows them (SPEC J60). No other route reads the stacks. */
import * as v from "valibot";
import type { Revision } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import { stackKey } from "../../../../src/store/jobs/storage/large-fields.ts";
import { storedText, type JobError } from "../../../../src/store/jobs/storage/record.ts";
import type { RequestContext } from "../../../context.ts";
import { about, fields, integer, named, timestamp, type Json } from "../../../http/bodies/schemas.ts";
import { readJobRecords } from "../job-records.ts";
import type { FoundJob } from "../jobs.ts";

const attemptSchema = named(
  "JobAttempt",
  fields({
    attempt: about("Counts from 1, and from 1 again after a retry of the ended job", integer),
    state: v.picklist(["running", "done", "failed", "cancelled"]),
    worker: about("The name that the worker gave in its claim", v.optional(v.string())),
    startedAt: about("Absent if the attempt began before version 0.4.0", v.optional(timestamp)),
    endedAt: v.optional(timestamp),
    message: about("Why the attempt has failed", v.optional(v.string())),
    stack: v.optional(v.string()),
  }),
);
type AttemptJson = Json<typeof attemptSchema>;

export const historyField = about(
  `The last ${limits.jobs.jobFailures} failed attempts, oldest first, and then the one that runs or has ended the job`,
  v.optional(v.array(attemptSchema)),
);

/** Synod also records an error when it replaces or expires a job. No worker had the job then. */
const isOfAttempt = ({ startedAt, message }: JobError): boolean =>
  startedAt !== undefined || !/^(?:replaced|expired): /.test(message);

/** @param revision at which the job was read. @returns no member if no attempt has begun. */
export async function historyOf(
  context: RequestContext,
  found: FoundJob,
  revision: Revision,
): Promise<{ readonly history?: AttemptJson[] }> {
  const stacks = await stacksOf(context, found, revision);
  const failures = found.record.errors.filter(isOfAttempt).map(({ at, stack: id, ...error }): AttemptJson => {
    const stack = stacks.get(id);
    return { ...error, state: "failed", endedAt: at, ...(stack === undefined ? {} : { stack }) };
  });
  const history = [...failures, ...lastAttempt(found)];
  return history.length === 0 ? {} : { history };
}

function lastAttempt({ record: { state, attempts, worker, startedAt, endedAt } }: FoundJob): AttemptJson[] {
  if (state === "waiting" || state === "dead" || (state === "cancelled" && startedAt === 0)) return [];
  const times = { ...(startedAt === 0 ? {} : { startedAt }), ...(endedAt === 0 ? {} : { endedAt }) };
  return [{ attempt: attempts, state, ...(worker === null ? {} : { worker }), ...times }];
}

/** The stacks by their ids. One that was deleted after `revision` is left out. */
async function stacksOf(
  context: RequestContext,
  { queue, job, record }: FoundJob,
  revision: Revision,
): Promise<ReadonlyMap<string | undefined, string>> {
  const ids = [...new Set(record.errors.flatMap(({ stack }) => stack ?? []))];
  if (ids.length === 0) return new Map();
  const keys = ids.map((id) => stackKey(queue, job, id));
  const { entries } = await readJobRecords(context, { type: "session", atLeast: revision }, keys);
  return new Map(
    ids.flatMap((id) => {
      const entry = entries.get(stackKey(queue, job, id));
      return entry === undefined ? [] : [[id, String(JSON.parse(storedText(entry.value)))] as const];
    }),
  );
}
