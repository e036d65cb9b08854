/**
 * The record of each namespace's last backup, and of the last scheduled attempt. The record is kept in the system
 * namespace, so that a backup does not change the namespace that it copies.
 */
import type { Consistency } from "../../../src/replica/messages.ts";
import { systemKey } from "../../../src/store/shared/key-space.ts";
import { limits } from "../../../src/support/limits.ts";
import { pauseAfter } from "../../../src/support/timing/back-off.ts";
import type { RequestContext } from "../../context.ts";
import { changeRecords, eachRecord, putRecord, readRecord, unchanged } from "../../replica-client/system.ts";

export interface BackupRecord {
  /** The last good backup. `time` is when the namespace was last known to have the state in that backup. */
  readonly last?: { readonly time: number; readonly revision: number; readonly by: "command" | "schedule" };
  /** The last scheduled attempt. `failure` is absent until the attempt ends, and null if it succeeded. */
  readonly attempt?: {
    readonly time: number;
    readonly failure?: string | null;
    /** How many attempts in a row had failed before this one. */
    readonly earlierFailures?: number;
  };
  /** The name of the last scheduled backup, and the mark of the `AcceptorReport` just before that backup began. */
  readonly decisions?: { readonly backup: string; readonly mark: string | null };
  /**
   * When the namespace last had its turn: a scheduled attempt that ran alone in its cron run, or that ended within the
   * run's limits. The next run begins with the namespace whose turn is the oldest.
   */
  readonly turnAt?: number;
}

export interface BackupStatus {
  readonly last: (NonNullable<BackupRecord["last"]> & { readonly ageMs: number }) | null;
  readonly failure: { readonly time: number; readonly message: string } | null;
}

const keyOf = (namespace: string) => systemKey("backup", namespace);

/** Updates the backup record of the context's namespace. An older backup never replaces a newer. @throws {Problem} */
export async function noteBackup(context: RequestContext, changes: BackupRecord): Promise<void> {
  const key = keyOf(context.namespace);
  // The write fails only if another writer has changed the record, so some writer always makes progress.
  for (let isWritten = false; !isWritten;) {
    const stored = await readRecord<BackupRecord>(context, key);
    const known = stored?.value.last;
    const isOlder = known !== undefined && known.time > (changes.last?.time ?? Infinity);
    const record = { ...stored?.value, ...changes, ...(isOlder && { last: known }) };
    const written = await changeRecords(context, [unchanged(key, stored?.modRevision ?? 0)], [putRecord(key, record)]);
    isWritten = written !== null;
  }
}

/** All backup records, by namespace. @throws {Problem} like `read`. */
export async function backupRecords(context: RequestContext): Promise<ReadonlyMap<string, BackupRecord>> {
  const [prefix, records] = [keyOf(""), new Map<string, BackupRecord>()];
  for await (const { key, value } of eachRecord<BackupRecord>(context, prefix))
    records.set(key.slice(prefix.length), value);
  return records;
}

/** A read at this level needs no majority, and writes nothing. */
const anyAge: Consistency = { type: "local", maxAgeMs: null };

/** @returns null if there was no backup and no attempt. @throws {Problem} like `read`. */
export async function backupRecord(context: RequestContext): Promise<BackupRecord | null> {
  const stored = await readRecord<BackupRecord>(context, keyOf(context.namespace), anyAge);
  return stored?.value ?? null;
}

export function backupStatusOf({ last, attempt }: BackupRecord, now: number): BackupStatus {
  const message = attempt === undefined ? null : failureOf(attempt, now);
  // A later good backup hides the failure. Otherwise a removed schedule's last failure would show for ever.
  const isSuperseded = (last?.time ?? -Infinity) > (attempt?.time ?? 0);
  return {
    last: last === undefined ? null : { ...last, ageMs: Math.max(0, now - last.time) },
    failure: attempt === undefined || message === null || isSuperseded ? null : { time: attempt.time, message },
  };
}

/** How many scheduled attempts in a row have failed since the last good backup. */
export function failuresOf({ last, attempt }: BackupRecord, now: number): number {
  // An attempt with the time of the last backup has saved the data. At most its deletion of old backups has failed.
  if (attempt === undefined || (last !== undefined && last.time >= attempt.time)) return 0;
  return (attempt.earlierFailures ?? 0) + (failureOf(attempt, now) === null ? 0 : 1);
}

/** The record of a new attempt. An unfinished one counts as failed, or a frequent trigger would hide every crash. */
export const nextAttempt = (record: BackupRecord, time: number): NonNullable<BackupRecord["attempt"]> => ({
  time,
  earlierFailures: failuresOf(record, Infinity),
});

/** Y11: when the schedule may try the namespace again after repeated failures. Null if it may now. */
export function pausedUntil(record: BackupRecord, now: number): number | null {
  const failures = failuresOf(record, now);
  // An attempt in the future had a wrong clock, which must not stop the backups.
  if (failures < 2 || record.attempt === undefined || record.attempt.time > now) return null;
  const { failedBackupPauseMs, failedBackupPauseMaxMs } = limits.backup;
  const until = record.attempt.time + pauseAfter(failures - 2, failedBackupPauseMs, failedBackupPauseMaxMs);
  return now < until ? until : null;
}

function failureOf({ time, failure }: NonNullable<BackupRecord["attempt"]>, now: number): string | null {
  if (failure !== undefined || now <= time + limits.backup.cronRunMs) return failure ?? null;
  return "the run was ended, probably at the platform's limit of time or memory. The free plan gives a run only 10 ms of processor time";
}
