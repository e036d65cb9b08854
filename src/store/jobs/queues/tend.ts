/**
 * What a queue does without a client (SPEC J12): it stops overdue attempts, continues bulk retries and deletions,
 * unblocks groups, and deletes old jobs and idle groups. The same command deletes the kept keys of jobs and runs that
 * have ended (J98). A replica proposes it when a timer is due (SPEC L3).
 */
import { limits } from "../../../support/limits.ts";
import { passDeadlines } from "./attempts.ts";
import { continueBulk, countIn } from "./bulk.ts";
import { forgetIdleGroups, releaseHeldGroups } from "./groups.ts";
import { freeKeys } from "./kept-keys.ts";
import { isOwnerOfKept } from "../storage/kept-key.ts";
import { restsUntil } from "./next-start.ts";
import { wholeNamespace } from "../storage/order.ts";
import { setTimer } from "./queue-timer.ts";
import { endedStates, keptMs } from "../storage/record.ts";
import type { JobWork, OpenQueue } from "./work.ts";

export function tendQueues(work: JobWork): void {
  const timers = work.order.page(wholeNamespace, "queueTimers", { after: null, limit: limits.jobs.tendedQueues });
  const due = timers.filter(({ rank }) => rank <= work.now).map(({ name }) => name);
  for (const name of due) if (!isOwnerOfKept(name) && !work.isSpent) tendQueue(work, work.queue(name));
  // Kept keys come last, because deleting them can take many commands, and a timeout must not wait for that.
  for (const owner of due.filter(isOwnerOfKept)) if (!freeKeys(work, owner, work.now)) return;
}

export function tendQueue(work: JobWork, queue: OpenQueue): void {
  passDeadlines(work, queue);
  continueBulk(work, queue);
  if (!work.isSpent) releaseHeldGroups(work, queue);
  if (!work.isSpent) work.forgetOld(queue, limits.jobs.jobsMovedPerClaim);
  if (!work.isSpent) forgetIdleGroups(work, queue);
  if (countersExpireAt(queue) <= work.now) queue.state = { ...queue.state, throughput: null };
  // The timer is never set into the past, so a queue with work left goes behind the other queues that are due.
  setTimer(work, queue, Math.max(work.now, nextTime(work, queue)));
}

/** J61: an empty queue loses its counters, so that they do not pile up if a program uses ever new names. */
function countersExpireAt({ state }: OpenQueue): number {
  const [period = Infinity] = state.throughput?.periods.at(-1) ?? [];
  return countIn(state, "all") > 0 ? Infinity : period * limits.jobs.throughputPeriodMs + limits.jobs.endedJobsMs;
}

function nextTime({ order, now }: JobWork, queue: OpenQueue): number {
  if (queue.state.bulk.length > 0 || queue.state.releasedTo !== null) return now;
  const idle = order.first(queue.name, "idle");
  const expiries = endedStates.map((state) => (order.first(queue.name, state)?.rank ?? Infinity) + keptMs[state]);
  return Math.min(
    order.first(queue.name, "deadlines")?.rank ?? Infinity,
    idle === null ? Infinity : restsUntil(queue, idle.rank) + limits.jobs.cleanUpDelayMs,
    Math.min(...expiries, countersExpireAt(queue)) + limits.jobs.retentionDelayMs,
  );
}
