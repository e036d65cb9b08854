/** Converts a new job in a request, whether added directly or as a follow-up, and the result of adding it. Pure. */
import * as v from "valibot";
import { limits } from "../../../../src/support/limits.ts";
import { jobId } from "../../../../src/store/jobs/storage/keys.ts";
import { invalid, secondsSchema } from "../../../http/bodies/fields.ts";
import { about, named, type Json } from "../../../http/bodies/schemas.ts";
import { jsonTextOf } from "./job-json.ts";
import type { addResultSchema } from "./queue-schemas.ts";
import { attemptsSchema, keySchema, orderSchemas } from "./requests.ts";
import type { AddedJob, NewJob } from "../../../../src/store/jobs/queues/job-commands.ts";

export const jobFields = {
  data: about(
    "The data that the worker gets with the job, as any JSON value of up to 64 KiB",
    v.optional(v.unknown(), null),
  ),
  key: keySchema,
  onConflict: about(
    "What happens if another job already has the `key`. With `keep`, Synod adds no job. With `replace`, Synod " +
      "adds the new job and gives it the key. `replace` also cancels the other job if that job is waiting. By " +
      'default `"keep"`',
    v.optional(v.picklist(["keep", "replace"], 'must be "keep" or "replace"')),
  ),
  ...orderSchemas,
  delay: about(
    "The time in whole seconds before the job may start. The library rounds a fraction up, and takes a negative number for 0",
    v.optional(secondsSchema(0, limits.jobs.jobDelaySecondsMax), 0),
  ),
  attempts: attemptsSchema,
};
export const jobSchema = named("NewJob", v.strictObject(jobFields));

type SentJob = v.InferOutput<typeof jobSchema>;

/** @param at the path of the job's `data` in the request body, for error messages. */
export function newJob(
  { data, key, onConflict, group = "", priority, delay, attempts = 0 }: SentJob,
  at: string,
): NewJob {
  if (onConflict === "replace" && key === undefined) throw invalid(at.replace(/data$/, "onConflict"), "needs a key");
  const job = {
    data: jsonTextOf(data, at),
    key: key ?? null,
    group,
    priority,
    delayMs: delay * 1000,
    attemptsMax: attempts,
  };
  return onConflict === "replace" ? { ...job, replaces: true } : job;
}

export function addedToJson(queue: string, added: AddedJob): Json<typeof addResultSchema> {
  const { created, conflict, replaced, existing } = added;
  const id = jobId(queue, added.job);
  if (conflict) return { status: 422, id, code: "job-key-reused" };
  if (created)
    return replaced === undefined ? { status: 201, id } : { status: 201, id, replaced: jobId(queue, replaced) };
  if (existing === undefined) return { status: 200, id };
  const { state, ignored } = existing;
  return { status: 200, id, state, ...(ignored.length === 0 ? {} : { ignored }) };
}
