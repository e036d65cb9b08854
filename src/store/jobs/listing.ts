/**
 * Lists the jobs of a queue by state, page by page. Ready jobs come in the order of their groups, delayed ones after
 * them, ended ones by the time of their end, and running ones by the age of their claim. Reads only.
 */
import { isJobName, leasesOf, partsOf, recordKey, type JobName } from "./storage/keys.ts";
import { longestWaiting } from "./queues/longest-wait.ts";
import { newestFirst, placeIn, type Listed } from "./newest-first.ts";
import { lists } from "./storage/order.ts";
import { runningAfter } from "./storage/running.ts";
import { limits } from "../../support/limits.ts";
import type { JobTables } from "./storage/tables.ts";
import type { ByteString } from "../../support/brand.ts";
import type { Entry } from "../shared/entry.ts";
import { isList, isWhole, parseJson } from "../../support/json/json-shape.ts";
import { runKey } from "./workflows/keys.ts";
import { runStates, type RunState } from "./workflows/record.ts";

export const jobLists = [
  ...(["waiting", "running", "done", "dead", "cancelled", "oldest"] as const),
  ...runStates.map((state) => `${state} runs` as const),
];

export interface JobsWanted {
  readonly queue: string;
  /** A state. "oldest": the longest-waiting ready job and most overdue delayed job. For runs, `queue` is a workflow. */
  readonly which: (typeof jobLists)[number];
  /** `next` of the previous page. */
  readonly after: string | null;
  readonly limit: number;
  readonly newest?: true;
}

export interface JobsFound {
  readonly jobs: readonly Entry[];
  readonly next: string | null;
}

export function findJobs(
  tables: Pick<JobTables, "jobRows" | "leases" | "jobOrder">,
  wanted: JobsWanted,
  now: number,
): JobsFound {
  const { queue, which, limit } = wanted;
  const listed = which === "oldest" ? oldest(tables, queue, now) : pageOf(tables, { ...wanted, limit: limit + 1 });
  const keyOf = (name: JobName): ByteString =>
    isOfRuns(which) ? runKey({ workflow: queue, run: name }) : recordKey(queue, name);
  const jobs: Entry[] = [];
  let [bytes, taken] = [0, 0];
  for (const { job } of listed.slice(0, limit)) {
    const entry = tables.jobRows.entry(keyOf(job));
    bytes += entry?.value.length ?? 0;
    if (taken > 0 && bytes > limits.jobs.claimedBytes) break;
    taken += 1;
    if (entry !== null) jobs.push(entry);
  }
  const last = listed.length > taken || listed.at(-1)?.job === "" ? listed[taken - 1] : undefined;
  return { jobs, next: last === undefined ? null : JSON.stringify(last.position) };
}

const isOfRuns = (which: JobsWanted["which"]): which is `${RunState} runs` => which.endsWith(" runs");

function oldest(tables: Pick<JobTables, "jobRows" | "jobOrder">, queue: string, now: number): readonly Listed[] {
  const ready = longestWaiting(tables, queue);
  // A delayed job that is due stays in the list `delayed` until a worker asks for jobs, so that list is checked, too.
  const delayed = tables.jobOrder.first(queue, "delayed");
  const overdue = delayed !== null && delayed.rank <= now ? delayed.name : undefined;
  return [ready, overdue].flatMap((job) => (job === undefined ? [] : [{ job, position: [] }]));
}

function pageOf(
  tables: Pick<JobTables, "jobRows" | "leases" | "jobOrder">,
  { queue, which, after, limit, newest }: JobsWanted,
): readonly Listed[] {
  if (which === "oldest") return [];
  if (newest) return newestFirst(tables, queue, which, after, limit);
  const { jobOrder } = tables;
  const position = after === null ? null : positionIn(after);
  if (isOfRuns(which)) {
    const [rank, name] = position ?? [];
    const last = typeof rank === "number" && isJobName(name) ? { rank, name } : null;
    const runs = jobOrder.page(queue, "runs", { group: which.replace(" runs", ""), after: last, limit });
    return runs.map((one) => ({ job: one.name, position: [one.rank, one.name] }));
  }
  // A cursor without four elements belongs to another list, and is ignored.
  if (which !== "running") return jobOrder.listed(queue, which, position?.length === 4 ? position : null, limit);
  const [lease, key] = (position ?? []).map(String);
  const own = runningAfter(tables, queue, lease && key ? { lease, key: key as ByteString } : null, limit);
  return own.map((one) => ({ job: partsOf(one.key)?.rest ?? "", position: [one.lease, one.key] }));
}

/** False if `after` is a position in another list, or in the other order. */
export function continuesList({ queue, which: state, after, newest }: JobsWanted): boolean {
  if (after === null || state === "oldest") return true;
  if (newest) return placeIn(state, after) !== null;
  // A list of runs begins again after any other position that it does not know.
  if (isOfRuns(state)) return placeIn(state, after) === null;
  const [list] = positionIn(after) ?? [];
  if (state === "running") return typeof list === "string" && list.startsWith(leasesOf(queue));
  return state === "waiting" ? list === lists.ready || list === lists.delayed : list === lists[state];
}

/** @returns null if the text is not the `next` of a page. The caller then returns the first page. */
function positionIn(text: string): readonly (string | number)[] | null {
  const parts = parseJson(text);
  if (!isList(parts)) return null;
  const isLocation = parts.every(
    (one): one is string | number => typeof one === "string" || isWhole(one, 0, Number.MAX_SAFE_INTEGER),
  );
  return isLocation && (parts.length === 2 || (parts.length === 4 && isJobName(parts[3]))) ? parts : null;
}
