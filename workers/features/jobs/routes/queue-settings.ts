/** The settings of a queue as JSON: validates those of a request, and converts them in both directions. */
import * as v from "valibot";
import { limits } from "../../../../src/support/limits.ts";
import { defaultSettings } from "../../../../src/store/jobs/storage/record.ts";
import type { Backoff, QueueSettings, StartRate } from "../../../../src/store/jobs/storage/record.ts";
import { invalid, secondsSchema, wholeSchema } from "../../../http/bodies/fields.ts";
import { about, fields, integer, named, seconds, type FieldsJson } from "../../../http/bodies/schemas.ts";
import { pushResponseSchema, pushSchema, pushToJson } from "./push-json.ts";

const durationSchema = (least: number) => secondsSchema(least, limits.jobs.jobDelaySecondsMax);

export const rateEntries = {
  jobs: about("The maximum number of attempts that may start in any period of `per` seconds", wholeSchema(1)),
  per: about("The length of the period in which at most `jobs` attempts may start, in seconds", durationSchema(1)),
};
const rateSchema = named("Rate", v.strictObject(rateEntries));

const numberSchema = (low: number, high: number) => {
  const message = `must be a number from ${low} to ${high}`;
  return v.pipe(v.number(message), v.minValue(low, message), v.maxValue(high, message));
};

const { backoff: usual } = defaultSettings;
const backoffSchema = named(
  "Backoff",
  v.strictObject({
    delay: about(
      `The pause after a job's first failed attempt, in seconds. By default \`${usual.delayMs / 1000}\``,
      v.optional(durationSchema(0)),
    ),
    factor: about(
      "After each further failed attempt, the pause is this many times as long as the previous pause",
      v.optional(numberSchema(1, limits.jobs.backoffFactorMax), usual.factor),
    ),
    max: about(
      `The longest pause between two attempts, in seconds. By default \`${usual.maxMs / 1000}\``,
      v.optional(durationSchema(0)),
    ),
    jitter: about(
      "A number from 0 to 1 that shortens each pause at random, so that jobs which failed together do not retry " +
        "together. With 0.5, a pause of 10 seconds lasts between 5 and 10 seconds",
      v.optional(numberSchema(0, 1), usual.jitter),
    ),
  }),
);

const ignored = about(
  "Synod ignores this field. It is allowed so that you can send the response of `GET /queues/{queue}` back as the body",
  v.optional(v.unknown()),
);

export const settingsSchema = named(
  "QueueSettings",
  v.strictObject({
    lease: about(
      "While a job runs, its worker regularly tells Synod that it is alive (it renews the job's lease). The attempt " +
        "fails if Synod gets no renewal for this many seconds, for example after a crash. " +
        `By default \`${limits.jobs.jobLeaseSeconds}\``,
      v.optional(secondsSchema(limits.jobs.jobLeaseSecondsMin, limits.jobs.jobLeaseSecondsMax)),
    ),
    timeout: about(
      "The longest time that one attempt may run, in seconds. After this time, Synod tells the worker to stop, " +
        "and the attempt fails. By default no limit",
      v.optional(v.nullable(durationSchema(1))),
    ),
    attempts: about(
      "The number of failed attempts after which a job is dead, and is not tried again. By default " +
        `\`${limits.jobs.jobAttempts}\``,
      v.optional(wholeSchema(1, limits.jobs.jobAttemptsMax)),
    ),
    backoff: about(
      "How long a job pauses after a failed attempt, before its next attempt may start. " +
        "By default up to 5 seconds at first, doubling after each failure to at most 1 hour",
      v.optional(v.nullable(backoffSchema)),
    ),
    concurrency: about(
      "The maximum number of jobs that run at the same time, over all workers. By default no limit, or " +
        `\`${limits.jobs.pushConcurrency}\` for pushed jobs`,
      v.optional(v.nullable(wholeSchema(0))),
    ),
    perGroup: about(
      "The maximum number of jobs of one group that run at the same time. By default no limit",
      v.optional(v.nullable(wholeSchema(1))),
    ),
    ordered: about(
      "If true, the later jobs of a group wait while an earlier job of that group pauses after a failed attempt. " +
        "This setting has an effect only if `perGroup` is 1. By default `true`",
      v.optional(v.boolean()),
    ),
    rate: about(
      "Limits how many attempts start in a period, for the whole queue. By default no limit",
      v.optional(v.nullable(rateSchema)),
    ),
    ratePerGroup: about(
      "Limits how many attempts start in a period, for each group. If you raise `jobs`, the attempts that started " +
        "before the change stop counting. By default no limit",
      v.optional(v.nullable(rateSchema)),
    ),
    startWithin: about(
      "A job becomes `dead` if its first attempt has not started this many seconds after the job was added. " +
        "For a job with a `delay`, the time counts from the end of the delay. " +
        "The job stays `waiting` until a worker asks for it, and becomes `dead` then. " +
        `Time in a paused queue does not count. By default \`${limits.jobs.startWithinSeconds}\` (14 days)`,
      v.optional(durationSchema(1)),
    ),
    push: about(
      "Makes Synod send each job to a URL, so that no worker has to request jobs",
      v.optional(v.nullable(pushSchema)),
    ),
    paused: about(
      "If true, no further job starts, but running jobs continue. If you leave this field out, a paused queue " +
        "stays paused. By default `false`",
      v.optional(v.boolean()),
    ),
    ...{ queue: ignored, jobs: ignored, bytes: ignored, pending: ignored, waiting: ignored, throughput: ignored },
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
  lease: about("An attempt fails if its worker does not renew its lease for this many seconds", seconds),
  timeout: about("The longest time that one attempt may run, in seconds. Null means no limit", v.nullable(seconds)),
  attempts: about("The number of failed attempts after which a job is dead, and is not tried again", integer),
  backoff: about(
    "How long a job pauses after a failed attempt. The first pause is `delay` seconds. Each further pause is " +
      "`factor` times as long, up to `max` seconds. Synod shortens each pause by a random fraction between 0 and " +
      "`jitter`",
    fields({ delay: seconds, factor: v.number(), max: seconds, jitter: v.number() }),
  ),
  concurrency: about(
    "The maximum number of jobs that run at the same time, over all workers. Null means no limit",
    v.nullable(integer),
  ),
  perGroup: about(
    "The maximum number of jobs of one group that run at the same time. Null means no limit",
    v.nullable(integer),
  ),
  ordered: about(
    "If true, the later jobs of a group wait while an earlier job of that group pauses after a failed attempt. " +
      "This setting has an effect only if `perGroup` is 1",
    v.boolean(),
  ),
  rate: about(
    "In the whole queue, at most `jobs` attempts start in any period of `per` seconds. Null means no limit",
    rateField,
  ),
  ratePerGroup: about(
    "In each group, at most `jobs` attempts start in any period of `per` seconds. Null means no limit",
    rateField,
  ),
  startWithin: about(
    "A job becomes `dead` if its first attempt has not started this many seconds after the job became ready to start",
    seconds,
  ),
  push: about(
    "Present if Synod sends the queue's jobs to a URL. `timeout` is the time in seconds that the URL has to " +
      "respond. Synod hides secret values, so `headerNames` has only the names of the headers, and `secrets` has " +
      "only the number of signing secrets",
    v.optional(pushResponseSchema),
  ),
  paused: about("True if the queue is paused, so that no further job starts", v.boolean()),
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
