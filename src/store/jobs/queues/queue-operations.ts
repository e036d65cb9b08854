/** Applies the commands that change a whole queue. Must be deterministic (SPEC L3). */
import { limits } from "../../../support/limits.ts";
import { abort, publicState } from "./attempts.ts";
import { countIn } from "./bulk.ts";
import { releaseHeldGroups } from "./groups.ts";
import { settingsKey } from "../storage/keys.ts";
import { isPaused, withPause } from "./pauses.ts";
import type { QueueCommand } from "./queue-commands.ts";
import { defaultSettings, isEnded, newQueue, packSettings, type QueueSettings } from "../storage/record.ts";
import { tendQueue, tendQueues } from "./tend.ts";
import type { JobWork, OpenQueue } from "./work.ts";
import type { QueueResult } from "./job-commands.ts";

type Of<Type extends QueueCommand["type"]> = Extract<QueueCommand, { readonly type: Type }>;

/** @returns "busy" if the queue has too many unfinished bulk changes. Then nothing is changed. */
export function applyToQueue(work: JobWork, command: QueueCommand): QueueResult | "busy" {
  switch (command.type) {
    case "update":
      return update(work, work.queue(command.queue), command.changes);
    case "makeStrict":
      makeStrict(work, work.queue(command.queue), command.url);
      return { type: "changed", state: null };
    case "bulk":
      return beginBulk(work, work.queue(command.queue), command);
    case "abort": {
      const record = work.job(command.queue, command.job);
      if (record === null || isEnded(record.state)) return { type: "changed", state: record?.state ?? null };
      return { type: "changed", state: publicState(abort(work, work.queue(command.queue), command.job, record)) };
    }
    case "tend":
      tendQueues(work);
      return { type: "changed", state: null };
  }
}

/** Replaces all settings, but does not resume a paused queue. */
export function configure(work: JobWork, name: string, settings: QueueSettings): QueueResult {
  if (isBefore030(work)) return configureInOlderLog(work, name, settings);
  return update(work, work.queue(name), { ...settings, paused: work.queue(name).settings.paused });
}

function update(work: JobWork, queue: OpenQueue, changes: Partial<QueueSettings>): QueueResult {
  const before = queue.settings;
  const merged = { ...before, ...changes };
  const concurrency = merged.concurrency ?? (merged.push === null ? null : limits.jobs.pushConcurrency);
  const settings = { ...merged, concurrency };
  queue.settings = settings;
  work.put(settingsKey(queue.name), packSettings(settings));
  // New settings may change what the push URL accepts, so earlier refusals and successes are forgotten.
  queue.state = { ...queue.state, pushBackoff: null, pushAccepted: 0 };
  if (isPaused(settings) !== isPaused(before) && recordsPauses(work))
    queue.state = withPause(queue.state, isPaused(settings), work.now);
  if (settings.rate === null) queue.state = { ...queue.state, starts: newQueue.starts };
  // Rate-limited groups are sorted by the job start that blocks them. A higher rate changes which, so counts restart.
  if ((settings.ratePerGroup?.jobs ?? 0) > (before.ratePerGroup?.jobs ?? 0))
    queue.state = { ...queue.state, groupRateSince: work.now };
  if (before.ordered && !settings.ordered) {
    queue.state = { ...queue.state, releasedTo: { rank: 0, name: "" } };
    releaseHeldGroups(work, queue);
  }
  return { type: "configured", settings };
}

/** The condition is part of the command, because an operator may have changed the settings since the push began. */
function makeStrict(work: JobWork, queue: OpenQueue, url: string): void {
  const { push } = queue.settings;
  if (push === null || push.url !== url || push.strict !== undefined) return;
  queue.settings = { ...queue.settings, push: { ...push, strict: true } };
  work.put(settingsKey(queue.name), packSettings(queue.settings));
}

function beginBulk(work: JobWork, queue: OpenQueue, { action, state }: Of<"bulk">): QueueResult | "busy" {
  if (queue.state.bulk.length >= limits.jobs.bulkChanges) return "busy";
  const jobs = countIn(queue.state, state);
  const isCounted = action === "retry" && countsBulkRetries(work);
  const change = { action, state, revision: work.at, at: work.now, after: null, ...(isCounted && { retried: 0 }) };
  const { bulkRetries } = queue.state;
  queue.state = { ...queue.state, bulk: [...queue.state.bulk, change] };
  if (state === "all") {
    queue.settings = defaultSettings;
    queue.state = { ...queue.state, pushBackoff: null, pushAccepted: 0 };
    work.delete(settingsKey(queue.name));
  }
  tendQueue(work, queue);
  const finished = queue.state.bulk.length === 0;
  if (!finished || !isCounted) return { type: "bulk", jobs, finished };
  const [, retried = 0] = queue.state.bulkRetries.at(-1) ?? [];
  // The result carries the number of retried jobs, so the queue's state need not keep it.
  queue.state = { ...queue.state, bulkRetries };
  return { type: "bulk", jobs: retried, finished };
}

// --- logs from before 0.5.0, which must replay as they did then ---

/** Before 0.5.0, a queue did not record its pauses, so paused time counted for `startWithinMs`. */
const recordsPauses = (work: JobWork): boolean => work.hasRulesOf050;

/** Before 0.4.0, a bulk retry did not count the jobs that it retried. */
const countsBulkRetries = (work: JobWork): boolean => work.hasRulesOf040;

const isBefore030 = (work: JobWork): boolean => !work.hasJobRows;

/** Before 0.3.0, the settings were stored as they came. */
function configureInOlderLog(work: JobWork, name: string, settings: QueueSettings): QueueResult {
  work.put(settingsKey(name), packSettings(settings));
  // Opening the queue makes `work.finish` update its timers.
  work.queue(name);
  return { type: "configured" };
}
