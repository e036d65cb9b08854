/** Converts workflow runs, their steps and parts (the jobs of a step) to JSON. Empty fields are left out. Pure. */
import * as v from "valibot";
import { parseWithDigits } from "../../../../src/support/json-numbers.ts";
import { jobId } from "../../../../src/store/jobs/storage/keys.ts";
import { runId, type RunName } from "../../../../src/store/jobs/workflows/keys.ts";
import { runStates, type PartRecord, type RunRecord } from "../../../../src/store/jobs/workflows/record.ts";
import { about, anyJson, fields, integer, named, timestamp } from "../../../http/bodies/schemas.ts";
import type { FieldsJson, Json } from "../../../http/bodies/schemas.ts";
import type { FoundStep } from "../runs.ts";
import { waitingField } from "./waiting-json.ts";

const runStateSchema = named("RunState", v.picklist(runStates));

export const runFields = {
  id: v.string(),
  workflow: v.string(),
  version: integer,
  state: runStateSchema,
  waiting: waitingField,
  error: v.optional(v.string()),
  key: v.optional(v.string()),
  group: v.optional(v.string()),
  priority: integer,
  createdAt: timestamp,
  deadlineAt: v.optional(timestamp),
  endedAt: v.optional(timestamp),
};

export const runChangedSchema = named("RunChanged", fields({ id: v.string(), state: runStateSchema }));

export const stepFields = {
  state: v.picklist(["pending", ...runStates]),
  waiting: waitingField,
  skipped: about("The step is done without having run", v.optional(v.literal(true))),
  jobs: v.optional(fields({ open: integer, done: integer, failed: integer })),
  until: about("The end of its wait, in ms since 1970", v.optional(integer)),
  error: v.optional(v.string()),
  result: v.optional(anyJson),
  omitted: about("Instead of a result that is too large", v.optional(v.literal(true))),
};

export const partSchema = named(
  "Part",
  fields({
    index: integer,
    state: v.optional(v.picklist(["open", "done", "failed", "cancelled"])),
    job: v.optional(v.string()),
    result: v.optional(anyJson),
    error: v.optional(v.string()),
    sameAs: about("Instead of the other fields: the earlier part with the same key", v.optional(integer)),
  }),
);

export function runToJson(name: RunName, record: RunRecord): FieldsJson<typeof runFields> {
  const { version, state, key, group, priority, error, createdAt, deadline, endedAt } = record;
  return {
    id: runId(name),
    workflow: name.workflow,
    version,
    state,
    ...(error === null ? {} : { error }),
    ...(key === null ? {} : { key }),
    ...(group === "" ? {} : { group }),
    priority,
    createdAt,
    ...(deadline === null ? {} : { deadlineAt: deadline.at }),
    ...(endedAt === 0 ? {} : { endedAt }),
  };
}

/** @param result the step's result as JSON text. Undefined if it is too large for the response. */
export function stepToJson(
  { definition, record }: FoundStep,
  result: string | undefined,
): FieldsJson<typeof stepFields> {
  const { state, open, done, failed, wakeAt, error } = record;
  if (state === "pending") return { state };
  if (record.skipped) return { state, skipped: true, result: null };
  const outcome = result === undefined ? { omitted: true as const } : { result: parseWithDigits(result) };
  return {
    state,
    ...(definition.type === "jobs" ? { jobs: { open, done, failed } } : {}),
    ...(definition.type !== "jobs" && wakeAt !== null ? { until: wakeAt } : {}),
    ...(state === "failed" && error !== null ? { error } : {}),
    ...(state === "done" ? outcome : {}),
  };
}

export function partToJson(
  queue: string,
  index: number,
  { state, job, result, error, sameAs }: PartRecord,
): Json<typeof partSchema> {
  if (sameAs !== null) return { index, sameAs };
  return {
    index,
    state,
    job: jobId(queue, job),
    ...(state === "done" ? { result: parseWithDigits(result) } : {}),
    ...(error === null ? {} : { error }),
  };
}
