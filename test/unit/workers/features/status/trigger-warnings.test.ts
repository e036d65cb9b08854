/** The warning of `/status` about a cron trigger that has stopped before a backup by command. */
import { expect, it } from "vitest";
import { messagesOf } from "../../../../../src/support/text/warnings.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { backupStatusOf, type BackupRecord } from "../../../../../workers/features/backup/records.ts";
import { backupWarnings, triggerWarnings } from "../../../../../workers/features/status/routes/backup.ts";

const { overdueBackupMs } = limits.backup;

it.each(["schedule", "command"] as const)("warns once, and only after 26 hours, if the last backup is by %s", (by) => {
  const record: BackupRecord = { last: { time: 0, revision: 1, by }, attempt: { time: 0, failure: null } };
  const warningsAt = (now: number): readonly string[] => [
    ...messagesOf(backupWarnings(backupStatusOf(record, now))),
    ...messagesOf(triggerWarnings(record, now)),
  ];
  expect(warningsAt(overdueBackupMs)).toEqual([]);
  expect(warningsAt(overdueBackupMs + 1)).toEqual([expect.stringContaining("check the cron trigger")]);
});
