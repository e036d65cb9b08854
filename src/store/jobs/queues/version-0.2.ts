/**
 * The rules of queues below semantics 4 (`logSemantics.jobRows`, SPEC J26), where they differ from today's. A stored log
 * can have such batches that a replica has not applied yet. They must replay identically, so these rules never change (L3).
 */
import type { JobName } from "../storage/keys.ts";
import type { JobOrder } from "../storage/order.ts";
import type { GroupState, JobRecord } from "../storage/record.ts";
import { isBlocked, isTurnOfOldest, oldestOf } from "./groups.ts";
import type { QueueView } from "./next-start.ts";
import type { OpenQueue, QueueWork } from "./open-queue.ts";

/** The next job that may start. A group at its limit is set aside ("parked") until one of its jobs has ended. */
export function nextJobIn020(
  work: QueueWork,
  queue: OpenQueue,
): { readonly job: JobName; readonly record: JobRecord } | null {
  const { order } = work;
  const takesOldest = isTurnOfOldest(queue);
  for (;;) {
    const oldest = takesOldest ? oldestOf(order, queue.name, []) : null;
    const group = oldest?.group ?? order.first(queue.name, "groups")?.name;
    if (group === undefined) return null;
    if (isBlocked(work, queue, group)) {
      moveGroupIn020(work, queue, group, { ...work.group(queue, group), rank: null, parked: true });
      continue;
    }
    const job = oldest?.job ?? order.first(queue.name, "ready", group)?.name;
    const record = job === undefined ? null : work.job(queue.name, job);
    if (job !== undefined && record !== null) return { job, record };
    work.list(queue, group);
  }
}

export function moveGroupIn020(work: QueueWork, queue: OpenQueue, name: string, after: GroupState): void {
  const before = work.group(queue, name);
  if (before.rank === after.rank && before.parked === after.parked) return;
  work.order.moveGroup(queue.name, name, before, after);
  work.setGroup(queue, name, after);
}

/** True if a claim (a worker's request for jobs) would find a job. Waiting claims are woken when this becomes true. */
export function isAvailableIn020(order: JobOrder, { name, settings, state }: QueueView): boolean {
  const isFree = settings.concurrency === null || state.running < settings.concurrency;
  return isFree && order.first(name, "groups") !== null;
}

/** When a claim should be repeated. A claim without a job has emptied the list `groups`, so only delayed jobs count. */
export const nextClaimIn020 = (order: JobOrder, queue: string): number =>
  order.first(queue, "delayed")?.rank ?? Infinity;

export function pushTimeIn020(order: JobOrder, { name, settings, state }: QueueView, now: number): number | null {
  if (settings.push === null || state.waiting === 0 || state.running >= (settings.concurrency ?? Infinity)) return null;
  // After `perGroup` has changed, the timer is due at once, because only a claim rechecks the parked groups.
  if (state.perGroup !== settings.perGroup || order.first(name, "groups") !== null) return now;
  return order.first(name, "delayed")?.rank ?? null;
}
