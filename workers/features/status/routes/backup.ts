/** The last backup in `/status`. Any replica's state is good enough, so this needs no majority and writes nothing. */
import * as v from "valibot";
import { limits } from "../../../../src/support/limits.ts";
import type { RequestContext } from "../../../context.ts";
import { about, fields, integer, named, timestamp } from "../../../http/bodies/schemas.ts";
import { Problem } from "../../../http/responses/problems.ts";
import { backupRecord, failuresOf, pausedUntil, type BackupRecord, type BackupStatus } from "../../backup/records.ts";
import { warningPhrases } from "../../../../src/support/text/phrases.ts";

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

/**
 * A backup by command replaces `last`, so only `attempt` still shows that the cron trigger has stopped. The caller
 * leaves this warning out if the Worker has no bucket, because the operator has then ended the schedule.
 */
export function triggerWarnings(record: BackupRecord | null, now: number): readonly string[] {
  if (record?.last?.by !== "command" || record.attempt === undefined) return [];
  if (now - record.attempt.time <= limits.backup.overdueBackupMs) return [];
  const time = new Date(record.attempt.time).toISOString();
  return [
    `the backup schedule last ran at ${time}: check the cron trigger, or remove the binding BACKUPS to end the schedule`,
  ];
}

export function pauseWarnings(record: BackupRecord | null, now: number): readonly string[] {
  const until = record === null ? null : pausedUntil(record, now);
  if (record === null || until === null) return [];
  const failed = `the ${warningPhrases.backup} has failed ${failuresOf(record, now)} times in a row`;
  return [
    `${failed}, and pauses until ${new Date(until).toISOString()}. \`synod backup DIR\` saves the data now, and ends the pause`,
  ];
}

export function backupWarnings(backup: BackupStatus | null, replicas: readonly object[]): readonly string[] {
  const [last, failed] = [backup?.last ?? null, backup?.failure ?? null];
  const isOverdue = failed === null && last?.by === "schedule" && last.ageMs > limits.backup.overdueBackupMs;
  return [
    ...(isOverdue
      ? [`the last ${warningPhrases.backup} is from ${new Date(last.time).toISOString()}: check the cron trigger`]
      : []),
    ...(failed === null
      ? []
      : [`the ${warningPhrases.backup} of ${new Date(failed.time).toISOString()} failed: ${failed.message}`]),
    // A replica that is behind can still show a restore that has ended, so a majority must show it.
    ...(replicas.filter((one) => "restoring" in one).length > replicas.length / 2
      ? ["a restore has not finished: it uses space, and can delay snapshots. If it was interrupted, run it again"]
      : []),
    ...(replicas.some((one) => "closed" in one)
      ? [
          `${warningPhrases.closed}, and waits for synod restore or \`synod recover DIR\`: run the interrupted command again`,
        ]
      : []),
  ];
}
