/**
 * The "order": sorted lists of jobs, of groups with ready jobs, of workflow runs and of timers. All entries can be
 * derived from the records, so a snapshot does not contain them.
 */
import type { PendingRows } from "../../engine/pending/pending-rows.ts";
import type { JobName } from "./keys.ts";
import { OrderTable, type ListEntry, type Placed } from "./order-table.ts";
import type { GroupState, JobRecord, JobState, QueueState } from "./record.ts";
import { limits } from "../../../support/limits.ts";

/** The lists of the order. Their numbers are stored, so they must never change. */
export const lists = {
  // The lists of each queue.
  ready: 0,
  delayed: 1,
  groups: 2,
  done: 3,
  dead: 4,
  cancelled: 5,
  parked: 6,
  running: 13,
  // The runs of each workflow, by state, and the unfinished jobs of each run, by step.
  runs: 7,
  openParts: 8,
  // For each queue and each workflow: the keys of deleted jobs and runs, by their end (`kept-key.ts`).
  keptKeys: 21,
  // For each run: the runs that wait until its attempts have stopped.
  followers: 30,
  // The lists of the whole namespace, ordered by time.
  keptRuns: 9,
  runTimers: 10,
  scheduleTimers: 11,
  pushTimers: 12,
  queueTimers: 14,
  // For each queue: running jobs with a deadline, groups that cannot start a job, and groups by oldest ready job.
  deadlines: 15,
  limited: 16,
  resting: 17,
  idle: 18,
  oldest: 19,
  oldestAside: 20,
} as const;
export type ListName = keyof typeof lists;
export type TimerList = Extract<ListName, `${string}Timers`>;

/** The owner of the lists that belong to no queue, workflow or run. */
export const wholeNamespace = "";

/** The position of a job or a group in one of the lists. */
export interface OrderPosition {
  readonly list: ListName;
  /** The job's group in the list `ready`. In a queue's other lists it is empty. */
  readonly group: string;
  readonly rank: number;
}

export type { Placed };

export interface OrderRow extends OrderPosition, Placed {
  readonly owner: string;
}

export const rowIn = (owner: string, list: ListName, rank: number, name: string, group = ""): OrderRow => ({
  owner,
  list,
  group,
  rank,
  name,
});

/** Ready jobs with a high priority come first. */
const rankOfPriority = (priority: number): number => limits.jobs.jobPriorityMax - priority;

/** A group's rank is the priority of its first job times this, plus its "turn": its position in the round robin. */
const turnsPerPriority = 2 ** 40;
export const rankOfGroup = (first: number, turn: number): number => first * turnsPerPriority + turn;
export const turnOfRank = (rank: number): number => rank % turnsPerPriority;
export const priorityRankOf = (rank: number): number => Math.floor(rank / turnsPerPriority);

/** J38: the rank in the list `delayed` of a job that waits for an earlier job with the same key. */
export const never = Number.MAX_SAFE_INTEGER;

/** Where a job is listed. Null for a running job without a deadline, which only `running.ts` lists. */
export function positionOf(
  job: JobName,
  record: JobRecord,
  { movedTo: [readyAt, last] }: Pick<QueueState, "movedTo">,
): OrderPosition | null {
  switch (record.state) {
    case "waiting": {
      if (record.waitsFor !== null) return { list: "delayed", group: "", rank: never };
      const isDelayed = record.readyAt > readyAt || (record.readyAt === readyAt && job > last);
      return isDelayed && record.readyAt > 0
        ? { list: "delayed", group: "", rank: record.readyAt }
        : { list: "ready", group: record.group, rank: rankOfPriority(record.priority) };
    }
    case "running":
      return record.deadline === 0 ? null : { list: "deadlines", group: "", rank: record.deadline };
    case "done":
    case "dead":
    case "cancelled":
      return { list: record.state, group: "", rank: record.endedAt };
  }
}

function positionsOfGroup({ rank, parked, aside, asideRank, oldest }: GroupState): readonly OrderPosition[] {
  if (parked) return [{ list: "parked", group: "", rank: 0 }];
  const positions: OrderPosition[] = [];
  if (rank !== null) positions.push({ list: "groups", group: "", rank });
  if (aside !== null) positions.push({ list: aside, group: "", rank: asideRank });
  if (oldest !== null) positions.push({ list: aside === null ? "oldest" : "oldestAside", group: "", rank: oldest });
  return positions;
}

const hasSamePositions = (a: GroupState, b: GroupState): boolean =>
  a.rank === b.rank &&
  a.parked === b.parked &&
  a.aside === b.aside &&
  a.asideRank === b.asideRank &&
  a.oldest === b.oldest;

export class JobOrder {
  readonly #table: OrderTable;
  /** Caches the earliest time in each list of timers, because a replica asks for it after every event. */
  #firstTimers: Partial<Record<TimerList, number>> = {};

  constructor(sql: PendingRows) {
    this.#table = new OrderTable(sql);
  }

  flush(): void {
    this.#table.flush();
  }

  add(queue: string, { list, group, rank }: OrderPosition, name: JobName): void {
    this.#table.set([queue, lists[list], group], { rank, name }, true);
  }

  remove(queue: string, { list, group, rank }: OrderPosition, name: JobName): void {
    this.#table.set([queue, lists[list], group], { rank, name }, false);
  }

  /** Replaces the rows of one record. Rows that stay the same are not written. */
  replace(before: readonly OrderRow[], after: readonly OrderRow[]): void {
    const without = (rows: readonly OrderRow[], others: readonly OrderRow[]): readonly OrderRow[] =>
      rows.filter((row) => !others.some((other) => JSON.stringify(other) === JSON.stringify(row)));
    const [removed, added] = [without(before, after), without(after, before)];
    for (const row of removed) this.remove(row.owner, row, row.name);
    for (const row of added) this.add(row.owner, row, row.name);
    if ([...removed, ...added].some(({ list }) => list in this.#firstTimers)) this.#firstTimers = {};
  }

  /** The time of the earliest timer in the list. Infinity if there is none. */
  firstTimer(list: TimerList): number {
    return (this.#firstTimers[list] ??= this.first(wholeNamespace, list)?.rank ?? Infinity);
  }

  /** Adds the entries of a group whose record comes from a snapshot. */
  addGroup(queue: string, group: string, state: GroupState): void {
    for (const position of positionsOfGroup(state)) this.add(queue, position, group);
  }

  removeGroup(queue: string, group: string, state: GroupState): void {
    for (const position of positionsOfGroup(state)) this.remove(queue, position, group);
  }

  /** Moves a group between the lists. Writes only the entries that differ. */
  moveGroup(queue: string, group: string, before: GroupState, after: GroupState): void {
    if (hasSamePositions(before, after)) return;
    const [from, to] = [positionsOfGroup(before), positionsOfGroup(after)];
    const isIn = (all: readonly OrderPosition[], { list, rank }: OrderPosition): boolean =>
      all.some((one) => one.list === list && one.rank === rank);
    for (const position of from) if (!isIn(to, position)) this.remove(queue, position, group);
    for (const position of to) if (!isIn(from, position)) this.add(queue, position, group);
  }

  /** The first entry of a list whose rank is at least `from`. */
  first(queue: string, list: ListName, group = "", from = 0): Placed | null {
    return this.#table.first([queue, lists[list], group], from, 1)[0] ?? null;
  }

  page(
    queue: string,
    list: ListName,
    { group = "", from = 0, after, limit }: { group?: string; from?: number; after: Placed | null; limit: number },
  ): readonly Placed[] {
    const which = [queue, lists[list], group] as const;
    return after === null ? this.#table.first(which, from, limit) : this.#table.after(which, after, limit);
  }

  /** A page of a list in reverse order. @param before the end of the previous page. */
  pageFromEnd(queue: string, list: ListName, group: string, before: Placed | null, limit: number): readonly Placed[] {
    return this.#table.before([queue, lists[list], group], before, limit);
  }

  /** Jobs of one state, in order. Waiting jobs are ready or delayed. @param after the end of the previous page. */
  listed(
    queue: string,
    state: Exclude<JobState, "running">,
    after: readonly (string | number)[] | null,
    limit: number,
  ): readonly { readonly job: JobName; readonly position: readonly (string | number)[] }[] {
    const [first, last] = state === "waiting" ? [lists.ready, lists.delayed] : [lists[state], lists[state]];
    const [list, group, rank, name] = after ?? [];
    const isOfState = typeof list === "number" && list >= first && list <= last && typeof rank === "number";
    const start: ListEntry = isOfState ? [queue, list, String(group), rank, String(name)] : [queue, first, "", -1, ""];
    const found: { readonly job: JobName; readonly position: readonly (string | number)[] }[] = [];
    for (const entry of this.scan(start)) {
      const [owner, ...position] = entry;
      if (owner !== queue || position[0] > last || found.length === limit) break;
      found.push({ job: position[3], position });
    }
    return found;
  }

  scan(after: ListEntry = ["", -1, "", 0, ""]): Iterable<ListEntry> {
    return this.#table.scan(after);
  }
}
