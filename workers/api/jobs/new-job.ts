/** A new job in a request, and the result of adding it. Used for added jobs and for follow-up jobs of a result. Pure. */
import * as v from "valibot";
import { limits } from "../../../src/support/limits.ts";
import type { Added, NewJob } from "../../../src/store/jobs/commands.ts";
import { jobId } from "../../../src/store/jobs/keys.ts";
import { wholeSchema } from "../../http/bodies/fields.ts";
import { about, named } from "../../http/bodies/schemas.ts";
import type { Json } from "../../http/bodies/schemas.ts";
import { jsonTextOf } from "./job-json.ts";
import type { addResultSchema } from "./queue-schemas.ts";
import { attemptsSchema, keySchema, orderSchemas } from "./requests.ts";

export const jobFields = {
  data: about("Any JSON", v.optional(v.unknown(), null)),
  key: keySchema,
  ...orderSchemas,
  delay: about("In seconds", v.optional(wholeSchema(0, limits.jobDelaySecondsMax), 0)),
  attempts: attemptsSchema,
};
export const jobSchema = named("NewJob", v.strictObject(jobFields));

type SentJob = v.InferOutput<typeof jobSchema>;

export const newJob = ({ data, key, group = "", priority, delay, attempts = 0 }: SentJob, at: string): NewJob => ({
  data: jsonTextOf(data, at),
  key: key ?? null,
  ...{ group, priority },
  delayMs: delay * 1000,
  attemptsMax: attempts,
});

export const addedToJson = (queue: string, { job, created, conflict }: Added): Json<typeof addResultSchema> =>
  conflict
    ? { status: 422, id: jobId(queue, job), code: "job-key-reused" }
    : { status: created ? 201 : 200, id: jobId(queue, job) };
