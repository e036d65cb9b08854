/** The attempts at a job, as `GET /jobs/{id}` shows them (SPEC J60, J93). No other route reads the stacks. */
import * as v from "valibot";
import type { Revision } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import { stackKey } from "../../../../src/store/jobs/storage/large-fields.ts";
import { storedText, type JobError } from "../../../../src/store/jobs/storage/record.ts";
import type { RequestContext } from "../../../context.ts";
import { about, fields, integer, named, timestamp, type FieldsJson, type Json } from "../../../http/bodies/schemas.ts";
import { readJobRecords } from "../job-records.ts";
import { shownMessage } from "../error-message.ts";
import type { FoundJob } from "../jobs.ts";
import { jobErrorPhrases } from "../../../../src/support/text/phrases.ts";

const attemptSchema = named(
  "JobAttempt",
  fields({
    attempt: about(
      "The number of the attempt, counted from 1. The numbers start at 1 again when you retry a dead or cancelled job",
      integer,
    ),
    state: about(
      "The state of the attempt. It is `cancelled` if the job was cancelled with `force` during this attempt",
      v.picklist(["running", "done", "failed", "cancelled"]),
    ),
    worker: about(
      "The name of the worker that ran the attempt. Absent if the worker gave no name",
      v.optional(v.string()),
    ),
    startedAt: about("When the attempt started, in milliseconds since 1970", v.optional(timestamp)),
    endedAt: about(
      "When the attempt ended, in milliseconds since 1970. Absent while the attempt is running",
      v.optional(timestamp),
    ),
    message: about("The error message of a failed attempt", v.optional(v.string())),
    stack: about("The stack trace of a failed attempt, if the worker sent one", v.optional(v.string())),
  }),
);
type AttemptJson = Json<typeof attemptSchema>;

const historyField = about(
  `The job's last ${limits.jobs.jobFailures} failed attempts, oldest first. If an attempt is running, or ` +
    "if an attempt has ended the job, that attempt comes last in the list",
  v.optional(v.array(attemptSchema)),
);

const uncountedSchema = named(
  "UncountedAttempt",
  fields({
    attempt: about("The number that the attempt had. The job's next attempt gets the same number", integer),
    reason: about(
      "`snoozed` if the handler asked for a pause. `released` if the worker gave the job back, as after a restart of " +
        "Synod, at its own shutdown or after a cancel",
      v.picklist(["released", "snoozed"]),
    ),
    worker: attemptSchema.entries.worker,
    startedAt: attemptSchema.entries.startedAt,
    endedAt: about("When the attempt ended, in milliseconds since 1970", timestamp),
  }),
);

// These are not part of `history`, because programs take each earlier entry of that list for a failure.
const uncountedField = about(
  `The job's last ${limits.jobs.jobUncounted} attempts that were snoozed or given back, oldest first. They do not ` +
    "count in `attempts`, and are not in `history`",
  v.optional(v.array(uncountedSchema)),
);

export const historyFields = { history: historyField, uncounted: uncountedField };

/** Synod also records an error when it replaces or expires a job, or if its key was taken. No worker had the job then. */
const isOfAttempt = ({ startedAt, message }: JobError): boolean =>
  startedAt !== undefined ||
  ![jobErrorPhrases.replaced, jobErrorPhrases.expired, jobErrorPhrases.keyReused].some((start) =>
    message.startsWith(start),
  );

/** @param revision at which the job was read. @returns no member if no attempt has begun. */
export async function historyOf(
  context: RequestContext,
  found: FoundJob,
  revision: Revision,
): Promise<FieldsJson<typeof historyFields>> {
  const stacks = await stacksOf(context, found, revision);
  const failures = found.record.errors.filter(isOfAttempt).map(({ at, stack: id, ...error }): AttemptJson => {
    const stack = stacks.get(id);
    return {
      ...error,
      message: shownMessage(error),
      state: "failed",
      endedAt: at,
      ...(stack === undefined ? {} : { stack }),
    };
  });
  const history = [...failures, ...lastAttempt(found)];
  const uncounted = found.record.uncounted.map(({ at, ...attempt }) => ({ ...attempt, endedAt: at }));
  return { ...(history.length === 0 ? {} : { history }), ...(uncounted.length === 0 ? {} : { uncounted }) };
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
