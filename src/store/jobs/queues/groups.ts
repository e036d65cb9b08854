/**
 * Which groups of a queue may start a job (SPEC J4, J10, J11). A group is the jobs that share limits, such as one
 * customer's. Groups that may start a job are in the list `groups`. A blocked group is set aside in a list that is
 * ordered by what it waits for, so one row tells whether any group is free. Must be deterministic (SPEC L3).
 */
import { limits } from "../../../support/limits.ts";
import { ageOf } from "../storage/keys.ts";
import { restsUntil, type QueueView } from "./next-start.ts";
import { priorityRankOf, rankOfGroup, type JobOrder, type Placed } from "../storage/order.ts";
import { tendBy } from "./queue-timer.ts";
import { blockingStart, withStart } from "./rate.ts";
import type { GroupState, Starts } from "../storage/record.ts";
import type { OpenQueue, QueueWork } from "./open-queue.ts";

type Aside = Pick<GroupState, "aside" | "asideRank">;

const notAside: Aside = { aside: null, asideRank: 0 };

/** J11: true if the jobs of a group run one after the other, also when one of them fails. */
export const isOrdered = ({ settings }: QueueView): boolean => settings.perGroup === 1 && settings.ordered;

/** Applies the queue's limits to a group. @param group has a `rank` if it has a ready job. */
export function placeGroup(work: QueueWork, queue: OpenQueue, name: string, group: GroupState): GroupState {
  const starts = countedStarts(queue, group, work.now);
  if (group.rank === null) {
    const [last] = starts.at(-1) ?? [];
    if (last === undefined) return { ...group, ...notAside, starts, oldest: null };
    tendBy(work, queue, restsUntil(queue, last) + limits.jobs.cleanUpDelayMs);
    return { ...group, starts, oldest: null, aside: "idle", asideRank: last };
  }
  // Jobs without a group need no entry in the list `oldest`, because searches always check them. That saves a row.
  const oldest = name === "" ? undefined : oldestIn(work.order, queue.name, name);
  const aside = asideOf(queue, group, work.now);
  const rank = aside.aside === null ? group.rank : null;
  return { ...group, ...aside, starts, rank, oldest: oldest === undefined ? null : ageOf(oldest.name) };
}

const countedStarts = (queue: OpenQueue, { starts }: GroupState, now: number): Starts =>
  starts.length === 0 ? starts : starts.filter(([at]) => restsUntil(queue, at) > now);

function asideOf(queue: OpenQueue, group: GroupState, now: number): Aside {
  const { perGroup, ratePerGroup } = queue.settings;
  const taken = isOrdered(queue) && group.retry !== null ? 1 : group.running;
  if (perGroup !== null && taken >= perGroup) return { aside: "limited", asideRank: taken };
  const start = ratePerGroup === null ? null : blockingStart(countedStarts(queue, group, now), ratePerGroup);
  return start === null ? notAside : { aside: "resting", asideRank: start };
}

/** True if the group may not start a job. That can hold even in the list `groups`, if a limit was lowered since. */
export const isBlocked = (work: QueueWork, queue: OpenQueue, name: string): boolean =>
  (queue.settings.perGroup !== null || queue.settings.ratePerGroup !== null) &&
  asideOf(queue, work.group(queue, name), work.now).aside !== null;

/** Counts a start for the rates of the queue and of the group. */
export function countStart(work: QueueWork, queue: OpenQueue, name: string): void {
  const { rate, ratePerGroup } = queue.settings;
  if (rate !== null) queue.state = { ...queue.state, starts: withStart(queue.state.starts, rate, work.now) };
  if (ratePerGroup === null) return;
  const group = work.group(queue, name);
  const starts = withStart(countedStarts(queue, group, work.now), ratePerGroup, work.now);
  work.setGroup(queue, name, { ...group, starts });
}

/** J11: blocks the group until `endHold`, while this job waits for its retry. The caller must call `work.list`. */
export function holdGroup(work: QueueWork, queue: OpenQueue, name: string, job: string): void {
  work.setGroup(queue, name, { ...work.group(queue, name), retry: job });
}

/** Unblocks the group if this job has blocked it. The caller must call `work.list`. */
export function endHold(work: QueueWork, queue: OpenQueue, name: string, job: string): void {
  const group = holdsGroups(work) ? work.group(queue, name) : null;
  if (group?.retry === job) work.setGroup(queue, name, { ...group, retry: null });
}

/**
 * Unblocks the groups that wait for a retry, after `ordered` was switched off. They share rank 1 in `limited` with
 * groups that run one job, so that whole rank is examined. The queue's timer continues what exceeds one command.
 */
export function releaseHeldGroups(work: QueueWork, queue: OpenQueue): void {
  const { releasedTo: after } = queue.state;
  if (after === null) return;
  const limit = limits.jobs.jobsMovedPerClaim;
  const page = work.order.page(queue.name, "limited", { after, limit }).filter(({ rank }) => rank === 1);
  for (const { name } of page) work.list(queue, name);
  const last = page[limit - 1];
  queue.state = { ...queue.state, releasedTo: last === undefined ? null : { rank: last.rank, name: last.name } };
  if (last !== undefined) tendBy(work, queue, work.now);
}

/** Moves groups back to the list `groups` if their rate or a raised `perGroup` lets them start a job again. */
export function freeGroups(work: QueueWork, queue: OpenQueue): void {
  const perGroup = queue.settings.perGroup ?? Infinity;
  placeWhile(work, queue, "limited", ({ rank }) => rank < perGroup);
  placeWhile(work, queue, "resting", ({ rank }) => restsUntil(queue, rank) <= work.now);
}

/** Sets blocked groups aside until the first listed group may start a job, so that no worker asks for jobs in vain. */
export function skipBlockedGroups(work: QueueWork, queue: OpenQueue): void {
  const { perGroup, ratePerGroup } = queue.settings;
  if (perGroup === null && ratePerGroup === null) return;
  placeWhile(work, queue, "groups", ({ name }) => isBlocked(work, queue, name));
}

/** Deletes the records of groups that have no jobs, once their past starts no longer count for the rate limit. */
export function forgetIdleGroups(work: QueueWork, queue: OpenQueue): void {
  placeWhile(work, queue, "idle", ({ rank }) => restsUntil(queue, rank) <= work.now);
}

function placeWhile(
  work: QueueWork,
  queue: OpenQueue,
  list: "groups" | "limited" | "resting" | "idle",
  isDue: (group: Placed) => boolean,
): void {
  for (let moved = 0; moved < limits.jobs.jobsMovedPerClaim; moved += 1) {
    const first = work.order.first(queue.name, list);
    if (first === null || !isDue(first)) return;
    work.list(queue, first.name);
  }
}

/** True if the next job to start is the oldest of any priority. That happens regularly, so that no job starves. */
export const isTurnOfOldest = ({ state }: OpenQueue): boolean =>
  state.claims % limits.jobs.oldestEvery === limits.jobs.oldestEvery - 1;

/**
 * The oldest ready job among the first group of each priority and the groups in `others`.
 * @param others with "" (no group) and the first group of the list `oldest`, the result is the oldest of all groups.
 */
export function oldestOf(
  order: JobOrder,
  queue: string,
  others: readonly (string | undefined)[],
): { readonly group: string; readonly job: string } | null {
  const next = firstOfEach((from) => order.first(queue, "groups", "", rankOfGroup(from, 0)), priorityRankOf);
  let found: { readonly group: string; readonly job: string } | null = null;
  for (const group of new Set([...next.map(({ name }) => name), ...others.filter((one) => one !== undefined)])) {
    const job = oldestIn(order, queue, group)?.name;
    if (job !== undefined && (found === null || job < found.job)) found = { group, job };
  }
  return found;
}

/** The group's first ready job of each priority. */
export const firstOfEachPriority = (order: JobOrder, queue: string, group: string): readonly Placed[] =>
  firstOfEach((from) => order.first(queue, "ready", group, from), Number);

const oldestIn = (order: JobOrder, queue: string, group: string): Placed | undefined =>
  firstOfEachPriority(order, queue, group).toSorted((a, b) => (a.name < b.name ? -1 : 1))[0];

function firstOfEach(first: (from: number) => Placed | null, priorityOf: (rank: number) => number): readonly Placed[] {
  const found: Placed[] = [];
  for (let one = first(0); one !== null; one = first(priorityOf(one.rank) + 1)) found.push(one);
  return found;
}

// --- logs from before 0.3.0, which must replay as they did then ---

/** Before 0.3.0, no job blocked its group. */
const holdsGroups = (work: QueueWork): boolean => work.hasJobRows;
