/**
 * A queue backs off while its push URL refuses requests (SPEC J28). It pauses, and then sends one job at a time (a
 * "probe") until the URL accepts one. A refusal does not say whether the URL is down or rejects that one job, so the
 * probes try different jobs. If one succeeds, the refused jobs were the cause (SPEC J29). Deterministic (SPEC L3).
 */
import { limits } from "../../../support/limits.ts";
import { nextPause } from "../../../support/timing/back-off.ts";
import { isBlocked, isOrdered } from "./groups.ts";
import type { JobName } from "../storage/keys.ts";
import { lists } from "../storage/order.ts";
import type { JobRecord } from "../storage/record.ts";
import type { JobWork, OpenQueue } from "./work.ts";

export interface NextJob {
  readonly job: JobName;
  readonly record: JobRecord;
}

/** Pauses the queue after a refusal, for longer each time. @param afterMs the URL's `Retry-After`, or null. */
export function backOff(work: JobWork, queue: OpenQueue, afterMs: number | null, message: string): void {
  // The push URL may have been removed from the settings since the request was sent. A handler needs none.
  if (queue.settings.push === null && (queue.settings.declared === null || needsUrlInOlderLog(work))) return;
  const { now } = work;
  const { until = 0, pauseMs: lastMs = 0 } = queue.state.pushBackoff ?? {};
  // Only a refusal after the pause doubles it. One that arrives during the pause was sent before the pause began.
  const isOpen = until <= now;
  const pauseMs = isOpen ? nextPause(lastMs, limits.jobs.pushPauseFirstMs, limits.jobs.pushPauseMostMs) : lastMs;
  const requestedMs = Math.min(afterMs ?? 0, limits.jobs.pushRetryAfterMostMs);
  const next = Math.max(isOpen ? now + pauseMs : until, now + requestedMs);
  queue.state = { ...queue.state, pushBackoff: { ...queue.state.pushBackoff, until: next, pauseMs, message } };
}

/** Ends the backoff after an attempt without a refusal. Not during a pause, as that request was sent before it. */
export function endBackoff(queue: OpenQueue, now: number): void {
  if ((queue.state.pushBackoff?.until ?? Infinity) <= now) queue.state = { ...queue.state, pushBackoff: null };
}

/** Records a successful push. If the URL had refused this job, it had an outage, which explains earlier refusals. */
export function noteAccepted(work: JobWork, queue: OpenQueue, { token, refusedAt }: JobRecord): void {
  if (queue.settings.push === null || notesNoSuccessInOlderLog(work)) return;
  const { pushAccepted, pushRecovered } = queue.state;
  queue.state = {
    ...queue.state,
    pushAccepted: Math.max(pushAccepted, token),
    pushRecovered: refusedAt > pushRecovered ? token : pushRecovered,
  };
}

/**
 * J29: true if the job itself is the cause of its refusal. The URL has refused it in the same way since its last outage,
 * has accepted a job that was claimed after that, and is not refusing other jobs now.
 */
export function isRefusedAlone({ state }: OpenQueue, record: JobRecord, counts: boolean): boolean {
  const { refusedAt, refusalCounted } = record;
  const isRepeated = refusedAt > state.pushRecovered && refusalCounted === counts;
  return isRepeated && state.pushAccepted > refusedAt && state.pushBackoff === null;
}

/** The multiples of the golden ratio have evenly spread fractions, without a short period. */
const goldenRatio = 1.618_033_988_75;

/** Reorders items: the last first, then the rest in large jumps. Jobs added together tend to be refused together. */
function farApart<Item>(items: readonly Item[]): readonly Item[] {
  const ranked = items.toReversed().map((item, distance) => ({ item, rank: (distance * goldenRatio) % 1 }));
  return ranked.toSorted((a, b) => a.rank - b.rank).map(({ item }) => item);
}

/**
 * J29: the job that a queue sends while it backs off. That is the next job, unless the URL has refused it. Then it is a job
 * without a refusal from one page of the ready jobs, or else the one whose refusal is oldest. Each probe reads the next page.
 */
export function probeFor(work: JobWork, queue: OpenQueue, next: NextJob): NextJob {
  const { pushBackoff } = queue.state;
  if (pushBackoff === null || next.record.refusedAt === 0) return next;
  const { probedTo = null, ...backoff } = pushBackoff;
  const limit = limits.jobs.jobsMovedPerClaim;
  const page = work.order
    .listed(queue.name, "waiting", probedTo, limit)
    .filter((one) => one.position[0] === lists.ready);
  const last = page[limit - 1];
  queue.state = { ...queue.state, pushBackoff: last === undefined ? backoff : { ...backoff, probedTo: last.position } };
  let probe = next;
  for (const { job, position } of farApart(page)) {
    const group = String(position[1]);
    // J11: no job overtakes another one of its group.
    if (isOrdered(queue) && work.order.first(queue.name, "ready", group)?.name !== job) continue;
    const record = isBlocked(work, queue, group) ? null : work.job(queue.name, job);
    if (record !== null && record.refusedAt < probe.record.refusedAt) probe = { job, record };
    if (probe.record.refusedAt === 0) break;
  }
  return probe;
}

// --- logs from before 0.5.0, which must replay as they did then ---

/** Before 0.5.0, a queue with a handler and no push URL did not back off. */
const needsUrlInOlderLog = (work: JobWork): boolean => !work.hasRulesOf050;

/** Before 0.4.0, a queue did not record its successful pushes. */
const notesNoSuccessInOlderLog = (work: JobWork): boolean => !work.hasRulesOf040;
