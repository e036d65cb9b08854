/** The counters of a queue, as the routes of `/queues` show them on request (SPEC J61). Pure. */
import * as v from "valibot";
import { limits } from "../../../../src/support/limits.ts";
import { noCounts, recentCounts } from "../../../../src/store/jobs/queues/throughput.ts";
import type { QueueState } from "../../../../src/store/jobs/storage/record.ts";
import { about, fields, integer, named, timestamp, type Json } from "../../../http/bodies/schemas.ts";
import { flagParameter } from "../../../http/routing/parameters.ts";

export const throughputParameter = flagParameter("throughput", "`true`: add the queue's counters as `throughput`");

const counts = { added: integer, done: integer, dead: integer, failed: about("Failed attempts", integer) };

export const throughputSchema = named(
  "Throughput",
  fields({
    total: about("These only grow, until the queue is deleted, or is empty and unused for 7 days", fields(counts)),
    period: about("The length of each period of `recent`, in seconds", integer),
    recent: about("The last hour, oldest first. `at` is the start", v.array(fields({ at: timestamp, ...counts }))),
  }),
);

/** @param now in ms since 1970. */
export const throughputToJson = ({ throughput }: QueueState, now: number): Json<typeof throughputSchema> => ({
  total: throughput?.total ?? noCounts,
  period: limits.jobs.throughputPeriodMs / 1000,
  recent: recentCounts(throughput, now),
});
