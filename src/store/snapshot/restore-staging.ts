/**
 * Writes the rows of a backup into a second, "staged" set of tables, which nothing reads until they replace the store's
 * (SPEC Y7). Keeps nothing in memory between two pages, so a restart changes no result (L3).
 */
import { InvariantError } from "../../support/assert.ts";
import { latestTime } from "../../support/json/json-shape.ts";
import { isOfRunOrSchedule, isWaitListKey } from "../shared/key-space.ts";
import { logSemantics } from "../shared/semantics.ts";
import { stagedSql } from "../engine/schema.ts";
import { SnapshotLoad } from "./snapshot-load.ts";
import { readRows, type SnapshotRow } from "./snapshot-rows.ts";
import { openTables, type StoreTables } from "../tables/tables.ts";
import type { RunningRestore } from "../restore/state.ts";

/** @returns false if a row is invalid. The staged tables must be dropped then. */
export function stagePage(live: StoreTables, running: RunningRestore, listed: unknown): boolean {
  const rows = readRows(listed)?.map((row) => restoredRow(row, running));
  if (rows === undefined || rows.includes("invalid")) return false;
  const staged = openTables(stagedSql(live.sql), live.limits, true);
  staged.semantics.note(logSemantics.jobRows);
  try {
    new SnapshotLoad(staged).takeCurrent(rows.filter((row) => typeof row !== "string"));
    return true;
  } catch (error) {
    // These errors mean that a job's or run's record is malformed. Errors of the database are thrown on.
    if ([SyntaxError, TypeError, RangeError, InvariantError].some((kind) => error instanceof kind)) return false;
    throw error;
  }
}

function restoredRow(item: SnapshotRow, { begin, elapsedMs }: RunningRestore): SnapshotRow | "ended" | "invalid" {
  // Y4: an outcome or a session has as much time left after the restore as it had at the backup.
  const later = (time: number): number => Math.min(time + elapsedMs, latestTime);
  switch (item.type) {
    case "key":
      if (item.row.value === null || item.row.modRevision > begin.revision) return "invalid";
      // Y3: holders and waiters of locks are dropped, because a lock may have had another holder since the backup.
      return isWaitListKey(item.row.key) ? "ended" : item;
    case "job":
      // J91: no backup has such a row, because backups store runs and schedules as keys.
      if (isOfRunOrSchedule(item.row.key)) return "invalid";
      return item.row.mod > begin.revision ? "invalid" : item;
    // K13: permits keep their times, so those that have returned since the backup do not count again.
    case "rate-limit":
    case "lease":
      return item;
    case "session":
      return { type: "session", row: { ...item.row, expires: later(item.row.expires) } };
    case "outcome":
      return { type: "outcome", row: { ...item.row, deadline: later(item.row.deadline) } };
    default:
      return "invalid";
  }
}
