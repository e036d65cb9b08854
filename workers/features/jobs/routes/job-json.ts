/** JSON in the bodies and answers of the job API: data, results and checkpoints are any JSON value. Pure. */
import * as v from "valibot";
import { utf8Length } from "../../../../src/support/bytes.ts";
import { keepDigits, parseWithDigits } from "../../../../src/support/json-numbers.ts";
import { limits } from "../../../../src/support/limits.ts";
import { publicState } from "../../../../src/store/jobs/queues/attempts.ts";
import { jobId, jobOfId, type JobName } from "../../../../src/store/jobs/storage/keys.ts";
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
const dataFields = new Set<string | number>(["data", "input", "done", "checkpoint", "equals"]);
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
  v.picklist(["waiting", "running", "cancelling", "done", "dead", "cancelled"]),
);

export const jobFields = {
  id: v.string(),
  queue: v.string(),
  state: jobStateSchema,
  waiting: waitingField,
  key: v.optional(v.string()),
  group: v.optional(v.string()),
  run: about("The run that added the job", v.optional(v.string())),
  step: v.optional(v.string()),
  index: v.optional(integer),
  priority: integer,
  attempts: about("The attempts that have begun", integer),
  token: about("While it runs: the fencing token of the attempt", v.optional(integer)),
  worker: v.optional(v.nullable(v.string())),
  data: anyJson,
  progress: v.optional(v.number()),
  checkpoint: v.optional(anyJson),
  result: v.optional(anyJson),
  errors: v.optional(v.array(fields({ attempt: integer, at: timestamp, message: v.string() }))),
  createdAt: timestamp,
  readyAt: v.optional(timestamp),
  endedAt: v.optional(timestamp),
};

export function jobToJson({ queue, job, record, data }: FoundJob): FieldsJson<typeof jobFields> {
  const { key, group, priority, attempts, token, worker, progress, checkpoint, result } = record;
  const errors = record.errors
    .slice(-limits.jobs.jobErrors)
    .map(({ attempt, at, message }) => ({ attempt, at, message }));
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
