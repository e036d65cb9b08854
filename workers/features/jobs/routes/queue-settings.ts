/** The settings of a queue as JSON: validates those of a request, and converts them in both directions. */
import * as v from "valibot";
import { limits } from "../../../../src/support/limits.ts";
import { defaultSettings } from "../../../../src/store/jobs/storage/record.ts";
import type { Backoff, QueueSettings, StartRate } from "../../../../src/store/jobs/storage/record.ts";
import { invalid, wholeSchema } from "../../../http/bodies/fields.ts";
import { about, fields, integer, named, seconds, type FieldsJson } from "../../../http/bodies/schemas.ts";
import { pushResponseSchema, pushSchema, pushToJson } from "./push-settings.ts";

const durationSchema = (least: number) => wholeSchema(least, limits.jobs.jobDelaySecondsMax);

const rateSchema = named("Rate", v.strictObject({ jobs: wholeSchema(1), per: about("In seconds", durationSchema(1)) }));

const numberSchema = (low: number, high: number) => {
  const message = `must be a number from ${low} to ${high}`;
  return v.pipe(v.number(message), v.minValue(low, message), v.maxValue(high, message));
};

const { backoff: usual } = defaultSettings;
const backoffSchema = named(
  "Backoff",
  v.strictObject({
    delay: about("Seconds after the first failure", v.optional(durationSchema(0))),
    factor: about("Multiplies each pause", v.optional(numberSchema(1, limits.jobs.backoffFactorMax), usual.factor)),
    max: about("The longest pause, in seconds", v.optional(durationSchema(0))),
    jitter: about("Each pause is shorter by up to this share", v.optional(numberSchema(0, 1), usual.jitter)),
  }),
);

const ignored = about("Ignored, so that the response of `GET` can be sent back", v.optional(v.unknown()));

export const settingsSchema = named(
  "QueueSettings",
  v.strictObject({
    lease: about(
      "Seconds for which a worker may be silent",
      v.optional(wholeSchema(limits.jobs.jobLeaseSecondsMin, limits.jobs.jobLeaseSecondsMax)),
    ),
    timeout: about("Seconds after which an attempt fails", v.optional(v.nullable(durationSchema(1)))),
    attempts: about("After so many failures a job is dead", v.optional(wholeSchema(1, limits.jobs.jobAttemptsMax))),
    backoff: about("The pauses between attempts", v.optional(v.nullable(backoffSchema))),
    concurrency: about("The jobs that may run at the same time", v.optional(v.nullable(wholeSchema(0)))),
    perGroup: about("The same for each group", v.optional(v.nullable(wholeSchema(1)))),
    ordered: about(
      "With `perGroup` 1, a job that waits for its next attempt holds its group up",
      v.optional(v.boolean()),
    ),
    rate: about("The attempts that may start in any period", v.optional(v.nullable(rateSchema))),
    ratePerGroup: about("The same for each group", v.optional(v.nullable(rateSchema))),
    startWithin: about("Seconds after which a job that never started is dead", v.optional(durationSchema(1))),
    push: about("Synod sends the jobs to a URL", v.optional(v.nullable(pushSchema))),
    paused: about("No job starts. Unchanged if it is left out", v.optional(v.boolean())),
    ...{ queue: ignored, jobs: ignored, bytes: ignored, pending: ignored, waiting: ignored },
    ...{ oldestReadyAt: ignored, pushBackoff: ignored, handler: ignored, revision: ignored },
  }),
);

export type SentSettings = v.InferOutput<typeof settingsSchema>;

/** Converts the settings that a request names to their stored form, except `push`. */
export function changesIn(sent: SentSettings): Partial<QueueSettings> {
  const { lease, timeout, attempts, backoff, concurrency, perGroup, rate, ratePerGroup, startWithin } = sent;
  const { ordered, paused } = sent;
  return {
    ...(lease === undefined ? {} : { leaseMs: lease * 1000 }),
    ...(timeout === undefined ? {} : { timeoutMs: timeout === null ? null : timeout * 1000 }),
    ...(attempts === undefined ? {} : { attempts }),
    ...(backoff === undefined ? {} : { backoff: backoff === null ? usual : backoffIn(backoff) }),
    ...(concurrency === undefined ? {} : { concurrency }),
    ...(perGroup === undefined ? {} : { perGroup }),
    ...(ordered === undefined ? {} : { ordered }),
    ...(rate === undefined ? {} : { rate: rateIn(rate) }),
    ...(ratePerGroup === undefined ? {} : { ratePerGroup: rateIn(ratePerGroup) }),
    ...(startWithin === undefined ? {} : { startWithinMs: startWithin * 1000 }),
    ...(paused === undefined ? {} : { paused }),
  };
}

const rateIn = (rate: v.InferOutput<typeof rateSchema> | null): StartRate | null =>
  rate === null ? null : { jobs: rate.jobs, perMs: rate.per * 1000 };

/** If only one of `delay` and `max` is given, the default of the other is adjusted so that `delay <= max`. */
function backoffIn({ delay, factor, max, jitter }: v.InferOutput<typeof backoffSchema>): Backoff {
  const delayMs = delay === undefined ? Math.min(usual.delayMs, (max ?? Infinity) * 1000) : delay * 1000;
  const maxMs = max === undefined ? Math.max(usual.maxMs, delayMs) : max * 1000;
  if (maxMs < delayMs) throw invalid("backoff.max", "must not be less than backoff.delay");
  return { delayMs, factor, maxMs, jitter };
}

const rateField = v.nullable(fields({ jobs: integer, per: seconds }));

export const settingsFields = {
  lease: seconds,
  timeout: v.nullable(seconds),
  attempts: integer,
  backoff: fields({ delay: seconds, factor: v.number(), max: seconds, jitter: v.number() }),
  concurrency: v.nullable(integer),
  perGroup: v.nullable(integer),
  ordered: about("Absent before version 0.4.0", v.optional(v.boolean())),
  rate: rateField,
  ratePerGroup: rateField,
  startWithin: seconds,
  push: v.optional(pushResponseSchema),
  paused: v.boolean(),
};

const rateToJson = (rate: StartRate | null) => (rate === null ? null : { jobs: rate.jobs, per: rate.perMs / 1000 });

export function settingsToJson(settings: QueueSettings): FieldsJson<typeof settingsFields> {
  const { leaseMs, timeoutMs, attempts, backoff, concurrency, perGroup, startWithinMs, push, paused } = settings;
  const { delayMs, factor, maxMs, jitter } = backoff;
  return {
    lease: leaseMs / 1000,
    timeout: timeoutMs === null ? null : timeoutMs / 1000,
    attempts,
    backoff: { delay: delayMs / 1000, factor, max: maxMs / 1000, jitter },
    concurrency,
    perGroup,
    ordered: settings.ordered,
    rate: rateToJson(settings.rate),
    ratePerGroup: rateToJson(settings.ratePerGroup),
    startWithin: startWithinMs / 1000,
    ...(push === null ? {} : { push: pushToJson(push) }),
    paused,
  };
}
