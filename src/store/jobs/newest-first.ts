/**
 * Lists the jobs of a queue or the runs of a workflow with the newest first (SPEC J52): those that have ended by their end,
 * and the others by their creation. Reads only.
 */
import { limits } from "../../support/limits.ts";
import { isList, isWhole, parseJson } from "../../support/json/json-shape.ts";
import { partsOf, recordKey, type JobName } from "./storage/keys.ts";
import type { ListName, Placed } from "./storage/order.ts";
import { readJob, type JobState } from "./storage/record.ts";
import { runningAfter } from "./storage/running.ts";
import type { JobTables } from "./storage/tables.ts";
import type { RunState } from "./workflows/record.ts";

type Which = JobState | `${RunState} runs`;

export interface Listed {
  /** Empty for a position without a job, at which a page ends early. */
  readonly job: JobName;
  readonly position: readonly (string | number)[];
}

/** The position after which a page continues. Null if the text is no `next` of this list. */
export function placeIn(which: string, text: string): Placed | null {
  const parts = parseJson(text);
  const [list, rank, name] = isList(parts) ? parts : [];
  const isPlace = list === `newest ${which}` && isWhole(rank, 0, Number.MAX_SAFE_INTEGER) && typeof name === "string";
  return isPlace ? { rank, name } : null;
}

export function newestFirst(
  tables: Pick<JobTables, "jobRows" | "jobOrder" | "leases">,
  queue: string,
  which: Which,
  after: string | null,
  limit: number,
): readonly Listed[] {
  const before = after === null ? null : placeIn(which, after);
  const listed = ({ rank, name }: Placed, job = name): Listed => ({ job, position: [`newest ${which}`, rank, name] });
  const page = (list: ListName, group = "") => tables.jobOrder.pageFromEnd(queue, list, group, before, limit);
  if (which === "done" || which === "dead" || which === "cancelled") return page(which).map((one) => listed(one));
  if (which === "running") {
    // Running jobs are listed by their lease. There are few enough to sort them.
    const names = runningAfter(tables, queue, null, limits.jobs.runningSorted).map(
      ({ key }) => partsOf(key)?.rest ?? "",
    );
    const rest = names.filter((name) => before === null || name < before.name);
    return rest
      .toSorted()
      .toReversed()
      .slice(0, limit)
      .map((name) => listed({ rank: 0, name }));
  }
  if (which !== "waiting") return page("runs", which.replace(" runs", "")).map((one) => listed(one));
  // Waiting jobs are listed by group and priority, so the records themselves are read. Their names sort by age.
  const prefix = recordKey(queue, "");
  const found: Listed[] = [];
  let name = before?.name ?? "~";
  for (const count of [limit, limits.jobs.jobsReadForNewest]) {
    const rows = tables.jobRows.valuesBefore(prefix, recordKey(queue, name), count);
    for (const { key, value } of rows) {
      name = key.slice(prefix.length);
      if (readJob(value).state === "waiting") found.push(listed({ rank: 0, name }));
    }
    if (rows.length < count || found.length >= limit) return found;
  }
  return [...found, listed({ rank: 0, name }, "")];
}
