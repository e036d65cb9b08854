/** The last backup in `/status`. Any replica's state is good enough, so this needs no majority and writes nothing. */
import * as v from "valibot";
import { limits } from "../../../../src/support/limits.ts";
import type { RequestContext } from "../../../context.ts";
import { about, fields, integer, named, timestamp } from "../../../http/bodies/schemas.ts";
import { Problem } from "../../../http/responses/problems.ts";
import { backupRecord, failuresOf, pausedUntil, type BackupRecord, type BackupStatus } from "../../backup/records.ts";
import { quoted, warning, type Warning } from "../../../../src/support/text/warnings.ts";

const last = fields({ time: timestamp, ageMs: integer, revision: integer, by: v.picklist(["command", "schedule"]) });
const failure = fields({ time: timestamp, message: v.string() });

export const backupSchema = about(
  "The `last` successful backup, and the `failure` of the last scheduled backup if it has failed. Null if no backup is recorded, or if Synod cannot read that record",
  v.nullable(
    named(
      "BackupStatus",
      fields({
        last: about(
          "The last successful backup. `by` says whether a command or the schedule made it. If a scheduled run finds the data unchanged, it writes no new backup, and only updates `time`",
          v.nullable(last),
        ),
        failure: about("When and why the last scheduled backup failed. Null if it did not fail", v.nullable(failure)),
      }),
    ),
  ),
);

export async function lastBackup(context: RequestContext): Promise<BackupRecord | null> {
  const late = Promise.withResolvers<null>();
  const cancel = context.after(limits.log.statusMs, () => late.resolve(null));
  const found = backupRecord(context).catch((error: unknown) => {
    if (error instanceof Problem) return null;
    throw error;
  });
  return Promise.race([found, late.promise]).finally(cancel);
}

const backupCommand = "synod backup DIR";

const backupWarning = (message: string): Warning => warning("backup", message, { command: backupCommand });

/**
 * A backup by command replaces `last`, so only `attempt` still shows that the cron trigger has stopped. The caller
 * leaves this warning out if the Worker has no bucket, because the operator has then ended the schedule.
 */
export function triggerWarnings(record: BackupRecord | null, now: number): readonly Warning[] {
  if (record?.last?.by !== "command" || record.attempt === undefined) return [];
  if (now - record.attempt.time <= limits.backup.overdueBackupMs) return [];
  const time = new Date(record.attempt.time).toISOString();
  return [
    backupWarning(
      `the backup schedule last ran at ${time}: check the cron trigger, or remove the binding BACKUPS to end the schedule`,
    ),
  ];
}

export function pauseWarnings(record: BackupRecord | null, now: number, namespace: string): readonly Warning[] {
  const until = record === null ? null : pausedUntil(record, now);
  if (record === null || until === null) return [];
  const failed = `the scheduled backup has failed ${failuresOf(record, now)} times in a row`;
  const remedy = `${quoted(backupCommand, namespace)} saves the data now, and ends the pause`;
  return [backupWarning(`${failed}, and pauses until ${new Date(until).toISOString()}. ${remedy}`)];
}

export function backupWarnings(backup: BackupStatus | null): readonly Warning[] {
  const [last, failed] = [backup?.last ?? null, backup?.failure ?? null];
  if (failed !== null)
    return [backupWarning(`the scheduled backup of ${new Date(failed.time).toISOString()} failed: ${failed.message}`)];
  if (last?.by !== "schedule" || last.ageMs <= limits.backup.overdueBackupMs) return [];
  return [
    backupWarning(`the last scheduled backup is from ${new Date(last.time).toISOString()}: check the cron trigger`),
  ];
}

export function restoreWarnings(replicas: readonly object[], namespace: string): readonly Warning[] {
  const command = "synod recover DIR";
  const unfinished =
    "a restore has not finished: it uses space, and can delay snapshots. If it was interrupted, run it again";
  const closed = `the namespace has new acceptors, and waits for synod restore or ${quoted(command, namespace)}: run the interrupted command again`;
  // A replica that is behind can still show a restore that has ended, so a majority must show it.
  const isRestoring = replicas.filter((one) => "restoring" in one).length > replicas.length / 2;
  return [
    ...(isRestoring ? [warning("unfinished-restore", unfinished)] : []),
    ...(replicas.some((one) => "closed" in one) ? [warning("closed", closed, { command })] : []),
  ];
}
