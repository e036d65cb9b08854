/**
 * Finds the ready job of a queue that has waited longest (SPEC J43). Ready jobs are listed in the order in which they
 * were added. A delayed or retried job has waited less than its place suggests, so the search goes on to the first job
 * that has waited ever since it was added. Reads only.
 */
import { limits } from "../../../support/limits.ts";
import type { JobTables } from "../storage/tables.ts";
import { ageOf, recordKey, type JobName } from "../storage/keys.ts";
import { firstOfEachPriority, oldestOf } from "./groups.ts";
import { readJob, waitsSince } from "../storage/record.ts";
import type { Placed } from "../storage/order.ts";

type Tables = Pick<JobTables, "jobRows" | "jobOrder">;

const groupLists = ["oldest", "oldestAside"] as const;

export function longestWaiting(tables: Tables, queue: string): JobName | undefined {
  const order = tables.jobOrder;
  const groups = [...groupLists, "parked" as const].map((list) => order.first(queue, list)?.name);
  const first = oldestOf(order, queue, [...groups, ""]);
  if (first === null) return undefined;
  const search = new Search(tables, queue);
  if (search.look(first.job)) return first.job;
  for (const group of new Set(["", first.group])) search.inGroup(group);
  for (const list of groupLists) search.inGroups(list, first.job);
  return search.longest?.job;
}

class Search {
  longest: { readonly job: JobName; readonly since: number } | null = null;
  readonly #tables: Tables;
  readonly #queue: string;
  /** The first job that has waited ever since it was added. No later job has waited longer. */
  #last: JobName | null = null;
  /** How many more retried or delayed jobs may be read one by one. After that, the search bisects. */
  #left: number = limits.jobs.jobsReadForAge;

  constructor(tables: Tables, queue: string) {
    this.#tables = tables;
    this.#queue = queue;
  }

  /** @returns true if no job that was added after this one has to be read. */
  look(job: JobName | undefined): boolean {
    if (job === undefined || (this.#last !== null && job >= this.#last)) return true;
    const value = this.#tables.jobRows.value(recordKey(this.#queue, job));
    if (value === null) return false;
    const record = readJob(value);
    const since = waitsSince(record);
    if (since < (this.longest?.since ?? Infinity)) this.longest = { job, since };
    // A retry below semantics 7 sets no `movedAt`, so only its errors show that such a job was retried.
    const isLate = record.readyAt > 0 || record.movedAt > 0 || record.errors.length > 0;
    if (isLate) this.#left -= 1;
    else this.#last = job;
    return !isLate;
  }

  inGroup(group: string): void {
    const order = this.#tables.jobOrder;
    for (const { rank, name } of firstOfEachPriority(order, this.#queue, group)) {
      const jobAfter = (job: JobName): JobName | undefined => {
        const [next] = order.page(this.#queue, "ready", { group, after: { rank, name: job }, limit: 1 });
        return next?.rank === rank ? next.name : undefined;
      };
      let job: JobName | undefined = name;
      while (job !== undefined && !this.look(job)) {
        if (this.#left <= 0) bisect(job, (middle) => this.look(jobAfter(middle)));
        job = this.#left > 0 ? jobAfter(job) : undefined;
      }
    }
  }

  /** Searches the groups of a list that is ordered by oldest ready job. @param first the queue's oldest ready job. */
  inGroups(list: (typeof groupLists)[number], first: JobName): void {
    const [order, queue] = [this.#tables.jobOrder, this.#queue];
    let group: Placed | undefined = order.first(queue, list) ?? undefined;
    for (; this.#left > 0; [group] = order.page(queue, list, { after: group, limit: 1 })) {
      if (group === undefined || (this.#last !== null && group.rank > ageOf(this.#last))) return;
      this.inGroup(group.name);
    }
    bisect(first, (middle) => {
      const next = order.first(queue, list, "", Math.min(ageOf(middle), Number.MAX_SAFE_INTEGER));
      return next === null || firstOfEachPriority(order, queue, next.name).some(({ name }) => this.look(name));
    });
  }
}

/** Finds the first job that was never retried. Jobs start in the order of their names, so retried ones come first. */
function bisect(from: JobName, isBeyond: (job: JobName) => boolean): void {
  let [low, high] = [BigInt(`0x${from}`), 16n ** BigInt(from.length)];
  while (high - low > 1n) {
    const middle = (low + high) / 2n;
    if (isBeyond(middle.toString(16).padStart(from.length, "0"))) high = middle;
    else low = middle;
  }
}
