/** A schedule as clients write it: validates it, and converts between that form and the stored one. Pure. */
import * as v from "valibot";
import { parseWithDigits } from "../../../../src/support/json-numbers.ts";
import { limits } from "../../../../src/support/limits.ts";
import { parsePattern } from "../../../../src/planning/cron.ts";
import type { ScheduleCommand } from "../../../../src/store/jobs/schedules/commands.ts";
import { missedPolicies, offsetOf, overlapPolicies, plannedText } from "../../../../src/store/jobs/schedules/record.ts";
import type { ScheduleRecord, ScheduleSettings, ScheduleTarget } from "../../../../src/store/jobs/schedules/record.ts";
import { invalid, wholeSchema } from "../../../http/bodies/fields.ts";
import { about, anyJson, fields, integer, named, seconds, type FieldsJson } from "../../../http/bodies/schemas.ts";
import { jsonTextOf } from "./job-json.ts";
import { attemptsSchema, nameSchema, orderSchemas, shortText } from "./requests.ts";
import { timingIn } from "./schedule-timing.ts";

const dataSchema = v.optional(anyJson, null);

export const scheduleSchema = named(
  "ScheduleSettings",
  v.strictObject({
    cron: about(
      "A cron pattern with five fields, or a name such as `@daily`",
      v.optional(shortText("a pattern", limits.jobs.cronBytes)),
    ),
    every: about(
      "The time between two starts, in seconds. Use this field instead of `cron`",
      v.optional(wholeSchema(1, limits.jobs.jobDelaySecondsMax)),
    ),
    zone: about(
      "The time zone of the cron pattern, such as `Europe/Berlin` or `UTC`",
      v.optional(shortText("a time zone", limits.jobs.cronBytes)),
    ),
    missed: about(
      `What the schedule does about the planned times that it missed during an outage. \`latest\` starts the newest, \`all\` starts each in order, and \`skip\` starts none that is over ${limits.jobs.missedAfterMs / 1000} seconds late`,
      v.optional(v.picklist(missedPolicies), "latest"),
    ),
    overlap: about(
      "Applies if the previous job or run has not finished. `allow` starts another, `skip` starts nothing, and `replace` cancels the previous job or run",
      v.optional(v.picklist(overlapPolicies), "allow"),
    ),
    jitter: about(
      "Delays every start by the same offset, which is below this number of seconds and depends on the schedule's name",
      v.optional(wholeSchema(0, limits.jobs.jitterSecondsMax), 0),
    ),
    job: about(
      "The job that the schedule adds at each planned time",
      v.optional(
        v.strictObject({
          queue: about("The queue of the job", nameSchema),
          data: about("The data of the job, as any JSON value", dataSchema),
          ...orderSchemas,
          attempts: attemptsSchema,
        }),
      ),
    ),
    run: about(
      "The run that the schedule starts at each planned time. Use this field instead of `job`",
      v.optional(
        v.strictObject({
          workflow: about("The workflow of the run", nameSchema),
          input: about("The input of the run, as any JSON value", dataSchema),
          ...orderSchemas,
        }),
      ),
    ),
  }),
);
type Sent = v.InferOutput<typeof scheduleSchema>;

/** @param now the time from which the next start is searched. @throws {Problem} if the schedule is invalid. */
export function setCommandIn(
  schedule: string,
  sent: Sent,
  now: number,
): Extract<ScheduleCommand, { readonly type: "set" }> {
  const { missed, overlap, jitter } = sent;
  const settings = { ...timingIn(sent, now), missed, overlap, jitterMs: jitter * 1000, target: targetIn(sent) };
  return { type: "set", schedule, settings, ...(parsePattern(settings.cron).isExtended ? { extended: true } : {}) };
}

function targetIn({ job, run }: Sent): ScheduleTarget {
  if (job !== undefined && run === undefined) {
    const { queue: name, data, group = "", priority, attempts: attemptsMax = 0 } = job;
    return { kind: "job", name, data: jsonTextOf(data, "job.data"), group, priority, attemptsMax };
  }
  if (run === undefined || job !== undefined) throw invalid("the body", "a schedule needs either job or run");
  const { workflow: name, input, group = "", priority } = run;
  return { kind: "run", name, data: jsonTextOf(input, "run.input"), group, priority, attemptsMax: 0 };
}

const orderFields = { group: v.optional(v.string()), priority: integer };

const targetFields = {
  job: v.optional(fields({ queue: v.string(), data: anyJson, ...orderFields, attempts: v.optional(integer) })),
  run: v.optional(fields({ workflow: v.string(), input: anyJson, ...orderFields })),
};

export const settingsFields = {
  schedule: v.string(),
  cron: about("With `every`: such as `@every 90s`", v.string()),
  every: v.optional(seconds),
  zone: v.string(),
  missed: v.picklist(missedPolicies),
  overlap: v.picklist(overlapPolicies),
  jitter: seconds,
  offset: about("The part of `jitter` by which each start is later", v.optional(v.number())),
  paused: v.boolean(),
  ...targetFields,
};

const reasonSchema = v.picklist(["missed", "overlap", "queue-full", "workflow-not-found", "key-reused", "forbidden"]);

export const scheduleFields = {
  ...settingsFields,
  started: integer,
  skipped: integer,
  last: about("The last job or run", v.optional(fields({ at: v.string(), id: v.string() }))),
  lastSkipped: v.optional(fields({ at: v.string(), reason: reasonSchema })),
};

export const previewFields = {
  next: about(
    "The next planned times, in UTC and in the schedule's zone",
    v.array(fields({ at: v.string(), local: v.string(), note: v.optional(v.string()) })),
  ),
  warning: v.optional(v.string()),
};

export function settingsToJson(
  schedule: string,
  settings: ScheduleSettings,
  paused: boolean,
): FieldsJson<typeof settingsFields> {
  const { cron, zone, missed, overlap, jitterMs, target } = settings;
  const offset = jitterMs === 0 ? {} : { offset: offsetOf(schedule, settings) / 1000 };
  const pattern = /^@every/i.test(cron) ? parsePattern(cron) : null;
  const every = pattern !== null && "everySeconds" in pattern ? { every: pattern.everySeconds } : {};
  return {
    schedule,
    cron,
    ...every,
    zone,
    missed,
    overlap,
    jitter: jitterMs / 1000,
    ...offset,
    paused,
    ...targetToJson(target),
  };
}

function targetToJson({
  kind,
  name,
  data: text,
  group,
  priority,
  attemptsMax,
}: ScheduleTarget): FieldsJson<typeof targetFields> {
  const data = parseWithDigits(text);
  const order = { ...(group === "" ? {} : { group }), priority };
  if (kind === "run") return { run: { workflow: name, input: data, ...order } };
  return { job: { queue: name, data, ...order, ...(attemptsMax === 0 ? {} : { attempts: attemptsMax }) } };
}

export function scheduleToJson(schedule: string, record: ScheduleRecord): FieldsJson<typeof scheduleFields> {
  const { started, skipped, last, lastSkipped } = record;
  return {
    ...settingsToJson(schedule, record, record.paused),
    started,
    skipped,
    ...(last === null ? {} : { last: { at: plannedText(last.at), id: last.id } }),
    ...(lastSkipped === null ? {} : { lastSkipped: { ...lastSkipped, at: plannedText(lastSkipped.at) } }),
  };
}
