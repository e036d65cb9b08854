/** The counters of a queue, as the routes of `/queues` show them on request (SPEC J61). Pure. */
import * as v from "valibot";
import { limits } from "../../../../src/support/limits.ts";
import { noCounts, recentCounts } from "../../../../src/store/jobs/queues/throughput.ts";
import type { QueueState } from "../../../../src/store/jobs/storage/record.ts";
import { about, fields, integer, named, timestamp, type Json } from "../../../http/bodies/schemas.ts";
import { flagParameter } from "../../../http/routing/parameters.ts";

export const throughputParameter = flagParameter(
  "throughput",
  "With `true`, each queue in the response has the field `throughput`, which counts its jobs and failed attempts",
);

const counts = {
  added: about("The number of jobs that were added", integer),
  done: about("The number of jobs that became `done`", integer),
  dead: about("The number of jobs that became `dead`", integer),
  failed: about("The number of attempts that failed", integer),
};

export const throughputSchema = named(
  "Throughput",
  fields({
    total: about(
      "The queue's totals. `added`, `done` and `dead` count jobs, and `failed` counts attempts. Synod resets the " +
        "totals when you delete the queue, or when the queue has no jobs and its totals have not changed for 7 days",
      fields(counts),
    ),
    period: about("The length of each period in `recent`, in seconds", integer),
    recent: about(
      "The same counters as in `total`, for each period of the last hour, oldest first. `at` is the start of the " +
        "period, in milliseconds since 1970",
      v.array(fields({ at: timestamp, ...counts })),
    ),
  }),
);

/** @param now in ms since 1970. */
export const throughputToJson = ({ throughput }: QueueState, now: number): Json<typeof throughputSchema> => ({
  total: throughput?.total ?? noCounts,
  period: limits.jobs.throughputPeriodMs / 1000,
  recent: recentCounts(throughput, now),
});
