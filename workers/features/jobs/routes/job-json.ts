/** JSON in the bodies and answers of the job API: data, results and checkpoints are any JSON value. Pure. */
import * as v from "valibot";
import { utf8Length } from "../../../../src/support/bytes.ts";
import { keepDigits, parseWithDigits } from "../../../../src/support/json/json-numbers.ts";
import { limits } from "../../../../src/support/limits.ts";
import { publicState } from "../../../../src/store/jobs/queues/attempts.ts";
import { jobId, jobOfId, type JobName } from "../../../../src/store/jobs/storage/keys.ts";
import { shownMessage } from "../error-message.ts";
import type { FoundJob } from "../jobs.ts";
import type { ParsedJson, RequestBody } from "../../../http/bodies/bodies.ts";
import { about, anyJson, fields, integer, named, timestamp, type FieldsJson } from "../../../http/bodies/schemas.ts";
import { Problem } from "../../../http/responses/problems.ts";
import { waitingField } from "./waiting-json.ts";

/** @param at the field's path in the body. @throws {Problem} if the value is too large. */
export function jsonTextOf(value: unknown, at: string): string {
  const text = JSON.stringify(value);
  const bytes = utf8Length(text);
  if (bytes <= limits.jobs.jobDataBytes) return text;
  const detail = `${at} has ${bytes} bytes, and may have ${limits.jobs.jobDataBytes}: store it elsewhere, and send its address`;
  throw new Problem("body-too-large", detail);
}

/** The fields with user data, whose numbers keep their digits. Others, such as `progress`, may be rounded. */
const dataFields = new Set<string | number>(["data", "input", "done", "checkpoint", "equals", "otherwise"]);
/** Whether a path in the body leads to user data. Skips the names of steps, since a step may be called `data`. */
const isData = (path: readonly (string | number)[]): boolean =>
  path.slice(path[0] === "steps" ? 2 : 0).some((name) => dataFields.has(name));

/** Job data must come back as it was sent, so its numbers keep their digits. */
export const withoutRounding = <T>(body: RequestBody<ParsedJson<T>>): RequestBody<ParsedJson<T>> => ({
  ...body,
  async read(request) {
    const parsed = await body.read(request);
    return { ...parsed, value: keepDigits(parsed.value, new TextDecoder().decode(parsed.bytes), isData) };
  },
});

export function jobIn(id: string): { readonly queue: string; readonly job: JobName } {
  const found = jobOfId(id);
  if (found === null) throw new Problem("invalid-name", "a job's id looks like encode:812-0, as the answer gave it");
  return found;
}

export const jobStateSchema = named(
  "JobState",
  about(
    "The state of a job. A `cancelling` job was cancelled, but its worker has not stopped yet. A `dead` job has " +
      "failed, and gets no further attempt",
    v.picklist(["waiting", "running", "cancelling", "done", "dead", "cancelled"]),
  ),
);

export const jobFields = {
  id: about("The job's id, such as `encode:812-0`", v.string()),
  queue: about("The name of the job's queue", v.string()),
  state: about("The current state of the job", jobStateSchema),
  waiting: waitingField,
  key: about(
    "The `key` with which the job was added. Absent if the job has no key, or if a newer job was added with the same key",
    v.optional(v.string()),
  ),
  group: about("The `group` with which the job was added", v.optional(v.string())),
  run: about("If the job belongs to a run of a workflow, the id of that run", v.optional(v.string())),
  step: about(
    "If the job belongs to a run of a workflow, the name of the step that added the job",
    v.optional(v.string()),
  ),
  index: about(
    "If the job belongs to a run of a workflow, the job's number within its step, counted from 0",
    v.optional(integer),
  ),
  priority: about("The job's priority, from 0 to 9. Jobs with a higher priority start first", integer),
  attempts: about(
    "The number of attempts that have started, including a running attempt. An attempt does not count if its " +
      "worker snoozes the job or gives it back unfinished, for example because the `signal` of `synod.work` has aborted. " +
      "Retrying a dead or cancelled job resets the number to 0",
    integer,
  ),
  token: about(
    "A number that identifies the running attempt, and grows with each attempt (a fencing token). Present only " +
      "while a worker has the job",
    v.optional(integer),
  ),
  worker: about(
    "The name of the worker that has the job, or null if that worker gave no name. Present only while a worker " +
      "has the job",
    v.optional(v.nullable(v.string())),
  ),
  data: about("The data with which the job was added", anyJson),
  progress: about("The progress that a worker last reported for the job, from 0 to 1", v.optional(v.number())),
  checkpoint: about(
    "The JSON value that a worker last saved with its progress. The next attempt gets this value, so that it can " +
      "continue from there",
    v.optional(anyJson),
  ),
  result: about("The result that the worker reported when it finished the job", v.optional(anyJson)),
  errors: about(
    `The job's last ${limits.jobs.jobErrors} errors, oldest first. Each error has the number of its \`attempt\`, ` +
      "a `message`, and the time `at` in milliseconds since 1970",
    v.optional(v.array(fields({ attempt: integer, at: timestamp, message: v.string() }))),
  ),
  createdAt: about(
    "When the job was added, in milliseconds since 1970. Retrying a dead or cancelled job sets this field to the " +
      "time of the retry",
    timestamp,
  ),
  readyAt: about(
    "The earliest time at which the job may start, in milliseconds since 1970. Present if the job was added with " +
      "a `delay`, was snoozed, or had to pause after a failed attempt",
    v.optional(timestamp),
  ),
  endedAt: about(
    "When the job became `done`, `dead` or `cancelled`, in milliseconds since 1970",
    v.optional(timestamp),
  ),
};

export function jobToJson({ queue, job, record, data }: FoundJob): FieldsJson<typeof jobFields> {
  const { key, group, priority, attempts, token, worker, progress, checkpoint, result } = record;
  const errors = record.errors
    .slice(-limits.jobs.jobErrors)
    .map((error) => ({ attempt: error.attempt, at: error.at, message: shownMessage(error) }));
  const { createdAt, readyAt, endedAt } = record;
  return {
    id: jobId(queue, job),
    queue,
    state: publicState(record),
    ...(key === null ? {} : { key }),
    ...(group === "" ? {} : { group }),
    ...record.part,
    priority,
    attempts,
    ...(record.state === "running" ? { token, worker } : {}),
    data: parseWithDigits(data),
    ...(progress === null ? {} : { progress }),
    ...(checkpoint === null ? {} : { checkpoint: parseWithDigits(checkpoint) }),
    ...(result === null ? {} : { result: parseWithDigits(result) }),
    ...(errors.length === 0 ? {} : { errors }),
    createdAt,
    ...(readyAt === 0 ? {} : { readyAt }),
    ...(endedAt === 0 ? {} : { endedAt }),
  };
}
