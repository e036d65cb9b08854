/** The settings of a queue as JSON: validates those of a request, and converts them in both directions. */
import * as v from "valibot";
import { limits } from "../../../../src/support/limits.ts";
import { defaultSettings } from "../../../../src/store/jobs/storage/record.ts";
import type { Backoff, QueueSettings, StartRate } from "../../../../src/store/jobs/storage/record.ts";
import { invalid, wholeSchema } from "../../../http/bodies/fields.ts";
import { about, fields, integer, named, seconds, type FieldsJson } from "../../../http/bodies/schemas.ts";
import { pushResponseSchema, pushSchema, pushToJson } from "./push-settings.ts";

const durationSchema = (least: number) => wholeSchema(least, limits.jobs.jobDelaySecondsMax);

const rateSchema = named(
  "Rate",
  v.strictObject({
    jobs: about("The maximum number of attempts that start in any period", wholeSchema(1)),
    per: about("The length of the period, in seconds", durationSchema(1)),
  }),
);

const numberSchema = (low: number, high: number) => {
  const message = `must be a number from ${low} to ${high}`;
  return v.pipe(v.number(message), v.minValue(low, message), v.maxValue(high, message));
};

const { backoff: usual } = defaultSettings;
const backoffSchema = named(
  "Backoff",
  v.strictObject({
    delay: about(
      `The pause after the first failure, in seconds. By default \`${usual.delayMs / 1000}\``,
      v.optional(durationSchema(0)),
    ),
    factor: about(
      "Each pause is this many times as long as the previous pause",
      v.optional(numberSchema(1, limits.jobs.backoffFactorMax), usual.factor),
    ),
    max: about(`The longest pause, in seconds. By default \`${usual.maxMs / 1000}\``, v.optional(durationSchema(0))),
    jitter: about(
      "Each pause is shortened by a random fraction of up to this value, from 0 to 1",
      v.optional(numberSchema(0, 1), usual.jitter),
    ),
  }),
);

const ignored = about("Ignored, so that the response of `GET` can be sent back", v.optional(v.unknown()));

export const settingsSchema = named(
  "QueueSettings",
  v.strictObject({
    lease: about(
      `The time in seconds after which an attempt fails if its worker sends no renewal. By default \`${limits.jobs.jobLeaseSeconds}\``,
      v.optional(wholeSchema(limits.jobs.jobLeaseSecondsMin, limits.jobs.jobLeaseSecondsMax)),
    ),
    timeout: about(
      "The time in seconds after which a running attempt is told to stop, and fails. By default no limit",
      v.optional(v.nullable(durationSchema(1))),
    ),
    attempts: about(
      `The number of failed attempts after which a job is dead. By default \`${limits.jobs.jobAttempts}\``,
      v.optional(wholeSchema(1, limits.jobs.jobAttemptsMax)),
    ),
    backoff: about(
      "Sets the pauses between the attempts at a job. By default the values of its fields",
      v.optional(v.nullable(backoffSchema)),
    ),
    concurrency: about(
      `The maximum number of jobs that run at the same time, over all workers. By default no limit, or \`${limits.jobs.pushConcurrency}\` for pushed jobs`,
      v.optional(v.nullable(wholeSchema(0))),
    ),
    perGroup: about(
      "The maximum number of jobs of one group that run at the same time. By default no limit",
      v.optional(v.nullable(wholeSchema(1))),
    ),
    ordered: about(
      "If true and `perGroup` is 1, a job that waits for its next attempt holds up the later jobs of its group. By default `true`",
      v.optional(v.boolean()),
    ),
    rate: about(
      "Limits how many attempts start in a period, for the whole queue. By default no limit",
      v.optional(v.nullable(rateSchema)),
    ),
    ratePerGroup: about(
      "Limits how many attempts start in a period, for each group. By default no limit",
      v.optional(v.nullable(rateSchema)),
    ),
    startWithin: about(
      `The time in seconds after which a ready job that has never started is dead. By default \`${limits.jobs.startWithinSeconds}\``,
      v.optional(durationSchema(1)),
    ),
    push: about("Makes Synod send the jobs to a URL", v.optional(v.nullable(pushSchema))),
    paused: about(
      "If true, no job starts. A request without this field does not pause or resume the queue. By default `false`",
      v.optional(v.boolean()),
    ),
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
