/** Says when a schedule next starts something, and whether that start is bound to fail. */
import * as v from "valibot";
import { timesOf } from "../../../../src/planning/cron.ts";
import { allOf } from "../../../../src/store/engine/keys/ranges.ts";
import { offsetOf, plannedText, type ScheduleRecord } from "../../../../src/store/jobs/schedules/record.ts";
import { workflowKey } from "../../../../src/store/jobs/workflows/keys.ts";
import type { Revision } from "../../../../src/support/brand.ts";
import type { RequestContext } from "../../../context.ts";
import { about, type FieldsJson } from "../../../http/bodies/schemas.ts";
import { read } from "../../../replica-client/reads.ts";

export const outlookFields = {
  nextAt: about(
    "The next planned time in UTC, such as `2027-01-01T01:30:00Z`. Absent if the schedule is paused, or has no further time",
    v.optional(v.string()),
  ),
  nextStartAt: about("When the next job or run starts, in UTC. This is `nextAt` plus `offset`", v.optional(v.string())),
  lacksWorkflow: about(
    "Present if the schedule's workflow has been deleted. The schedule then starts nothing",
    v.optional(v.literal(true)),
  ),
};

/** @param deleted from `deletedWorkflows`. */
export function outlookOf(
  schedule: string,
  record: ScheduleRecord,
  deleted: ReadonlySet<string>,
): FieldsJson<typeof outlookFields> {
  const { paused, next, cron, zone, settledTo, target } = record;
  const at = paused ? null : (next ?? timesOf(cron, zone)(settledTo));
  return {
    ...(at !== null && { nextAt: plannedText(at), nextStartAt: plannedText(at + offsetOf(schedule, record)) }),
    ...(target.kind === "run" && deleted.has(target.name) && { lacksWorkflow: true }),
  };
}

/** The workflows of these schedules that no longer exist. @param atLeast the revision of the schedules. */
export async function deletedWorkflows(
  context: RequestContext,
  atLeast: Revision,
  records: readonly ScheduleRecord[],
): Promise<ReadonlySet<string>> {
  const names = new Set(records.flatMap(({ target }) => (target.kind === "run" ? [target.name] : [])));
  if (names.size === 0) return names;
  const success = [...names].map(
    (name) => ({ type: "range", query: { ...allOf({ key: workflowKey(name), end: null }), keysOnly: true } }) as const,
  );
  const query = { type: "transaction", transaction: { compares: [], success, failure: [] } } as const;
  const { result } = await read(context, { type: "session", atLeast }, query, "transaction");
  const found = new Set(
    result.responses.flatMap((one) => (one.type === "range" ? one.entries : [])).map(({ key }) => key),
  );
  return new Set(names.values().filter((name) => !found.has(workflowKey(name))));
}
