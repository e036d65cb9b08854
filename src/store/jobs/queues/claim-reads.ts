/** The reads around a claim, a worker's request for jobs: whether it would find a job, and which jobs it got. */
import type { Entry } from "../../shared/entry.ts";
import type { JobTables } from "../storage/tables.ts";
import type { ClaimedJob } from "./exchange.ts";
import { dataKey, recordKey, settingsKey, stateKey, type JobName } from "../storage/keys.ts";
import { dataOf, withLargeFields, type ReadValue } from "../storage/large-fields.ts";
import { nextStartAt, type QueueView } from "./next-start.ts";
import { defaultSettings, newQueue, readJob, readQueue, readSettings } from "../storage/record.ts";

export interface Claimable {
  /** The time until a claim may find a job; 0: now. Null: not until the queue changes and wakes waiting claims. */
  readonly inMs: number | null;
  readonly leaseMs: number;
}

export const nothingClaimable: Claimable = { inMs: null, leaseMs: defaultSettings.leaseMs };

export function storedQueue({ jobRows }: JobTables, name: string): QueueView {
  const [settings, state] = [jobRows.value(settingsKey(name)), jobRows.value(stateKey(name))];
  return {
    name,
    settings: settings === null ? defaultSettings : readSettings(settings),
    state: state === null ? newQueue : readQueue(state),
  };
}

/** J4: `inMs` is 0 whenever a claim at the log time `now` would return a job. */
export function claimable(tables: JobTables, name: string, now: number): Claimable {
  const { jobRows, jobOrder } = tables;
  const queue = storedQueue(tables, name);
  // Below semantics 4, no claim is woken if a full queue with only delayed jobs gets room, so their time always counts.
  const delayed = jobRows.isInUse ? null : jobOrder.first(name, "delayed");
  const at = Math.min(nextStartAt(jobOrder, queue), delayed?.rank ?? Infinity);
  return { inMs: at === Infinity ? null : Math.max(0, Math.ceil(at - now)), leaseMs: queue.settings.leaseMs };
}

/** Those of the named jobs that still run under this fencing token. */
export function claimedJobs(
  { jobRows, restores }: JobTables,
  queue: string,
  names: readonly JobName[],
  token: number,
): readonly ClaimedJob[] {
  if (restores.isOutdated(token)) return [];
  const read: ReadValue = (key) => jobRows.value(key);
  return names.flatMap((job) => {
    const value = read(recordKey(queue, job));
    const record = value === null ? null : readJob(value);
    if (record?.state !== "running" || record.token !== token) return [];
    const { checkpoint } = withLargeFields(read, queue, job, { ...record, errors: [] });
    return [{ job, attempt: record.attempts, key: record.key, data: dataOf(read, queue, job, record), checkpoint }];
  });
}

/** The records of the named jobs that exist, each followed by its data if that is stored under a separate key. */
export function namedJobs({ jobRows }: JobTables, queue: string, names: readonly JobName[]): readonly Entry[] {
  return names.flatMap((name) => {
    const record = jobRows.entry(recordKey(queue, name));
    const data = record !== null && readJob(record.value).data === null ? jobRows.entry(dataKey(queue, name)) : null;
    return [record, data].filter((entry) => entry !== null);
  });
}
