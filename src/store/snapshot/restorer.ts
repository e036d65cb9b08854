/**
 * Applies the commands that restore a backup. Its rows pass through the log into temporary ("staged") tables while the
 * store goes on, and one command exchanges the tables. Must be deterministic (SPEC L3). Upholds Y2-Y5 and Y7.
 */
import { assertNever } from "../../support/assert.ts";
import { logTime, revision, type ByteString, type LogTime, type Revision, type Slot } from "../../support/brand.ts";
import { parseJson } from "../../support/json/json-shape.ts";
import { limits } from "../../support/limits.ts";
import type { Batch, Outcome } from "../shared/command.ts";
import { jobLeasePrefix } from "../jobs/storage/keys.ts";
import type { KeySpan } from "../engine/keys/key-spans.ts";
import { spanOf } from "../engine/keys/listing.ts";
import { createStagedTables, dropStagedTables, stagedSql, useStagedTables } from "../engine/schema.ts";
import type { RestoreRow } from "./snapshot-rows.ts";
import { openTables, type StoreTables } from "../tables/tables.ts";
import type { BeginRestore, RestoreCommand, RestoreResult } from "../restore/command.ts";
import { stagePage } from "./restore-staging.ts";
import type { RunningRestore } from "../restore/state.ts";

interface Position {
  readonly revision: Revision;
  readonly now: LogTime;
}

const everything: KeySpan = { from: "\0" as ByteString, exclusive: false, until: null };

export const applyRestore = (
  tables: StoreTables,
  command: RestoreCommand,
  { revision: at, now }: Position,
): Outcome => ({
  type: "restore",
  result: apply(tables, command, at, now),
  revision: at,
});

function apply(tables: StoreTables, command: RestoreCommand, at: Revision, now: LogTime): RestoreResult {
  const { restores } = tables;
  const { last, running } = restores.state;
  if (command.type === "close") {
    restores.change({ isClosed: true });
    return "ok";
  }
  // The restore has finished: `switchIfFinished` ran before this batch's commands, or the command is a repetition.
  if (command.id === last?.id) return "ok";
  const isRunning = running !== null && running.begin.id === command.id;
  if (command.type === "begin") return isRunning ? "ok" : begin(tables, command, at, now);
  if (!isRunning) return "not-running";
  switch (command.type) {
    case "rows":
      if (command.page !== running.pages) return command.page < running.pages ? "ok" : "pages-missing";
      return addPage(tables, running, command.rows, JSON.stringify(command.rows)) ? "ok" : end(tables, "invalid-rows");
    case "finish":
      // If all pages are staged, `switchIfFinished` has declined because the store is not empty.
      return command.pages === running.pages ? end(tables, "not-empty") : "pages-missing";
    case "cancel":
      return end(tables, "ok");
    default:
      return assertNever(command, "command of a restore");
  }
}

function begin(tables: StoreTables, command: BeginRestore, at: Revision, now: LogTime): RestoreResult {
  if (command.time > now + tables.limits.stampAheadMs) return "from-the-future";
  if (!isVacant(tables, command, at)) return "not-empty";
  createStagedTables(tables.sql);
  tables.restores.change({ running: { begin: command, elapsedMs: Math.max(0, now - command.time), pages: 0 } });
  return "ok";
}

function addPage(tables: StoreTables, running: RunningRestore, rows: unknown, text: string): boolean {
  if (!stagePage(tables, running, rows)) return false;
  if (running.pages < tables.limits.keptRestorePages) tables.restores.keepPage(running.pages, text);
  tables.restores.change({ running: { ...running, pages: running.pages + 1 } });
  return true;
}

function end(tables: StoreTables, result: RestoreResult): RestoreResult {
  dropStagedTables(tables.sql);
  tables.restores.change({ running: null });
  return result;
}

function isVacant({ keys, jobRows, leases }: StoreTables, { vacant }: BeginRestore, at: Revision): boolean {
  if (vacant === null) return true;
  if (vacant !== "") return keys.count(spanOf(vacant as ByteString), at, 1) === 0;
  return keys.count(everything, at, 1) + jobRows.rowsIn(everything, 1).length + leases.after("", 1).length === 0;
}

/** Loads a running restore from a peer's snapshot: first its state, then its pages. @returns false for a bad row. */
export function loadRestoreRow(tables: StoreTables, { type, row }: RestoreRow): boolean {
  if (type === "restores") {
    if (row.running !== null) createStagedTables(tables.sql);
    tables.restores.change({ ...row, running: row.running && { ...row.running, pages: 0 } });
    return true;
  }
  const { running } = tables.restores.state;
  if (running === null || row.page > running.pages) return false;
  return row.page < running.pages || addPage(tables, running, parseJson(row.rows), row.rows);
}

/**
 * Exchanges the tables if the batch finishes a restore. That happens before any command of the batch is applied or
 * answered, so none of its acknowledged writes is lost.
 * @returns null if nothing was changed. Otherwise the tables must be opened again.
 */
export function switchIfFinished(tables: StoreTables, batch: Batch, at: Slot, before: Position): Position | null {
  const { running } = tables.restores.state;
  if (running === null) return null;
  const isFinished = batch.commands.some(
    ({ id, deadline, operation }) =>
      operation.type === "restore" &&
      operation.command.type === "finish" &&
      operation.command.id === running.begin.id &&
      operation.command.pages === running.pages &&
      deadline >= before.now &&
      tables.outcomes.find(id, before.now) === null,
  );
  if (!isFinished || !isVacant(tables, running.begin, before.revision)) return null;
  const now = logTime(Math.max(before.now, running.begin.time));
  const first = firstRevision(before.revision, running.begin, now);
  const staged = openTables(stagedSql(tables.sql), tables.limits, true);
  staged.semantics.note(tables.semantics.newest);
  staged.compaction.compact(first);
  staged.clearedDeletions.noteAll(first);
  staged.clearedDeletions.flush();
  staged.restores.change({ last: { id: running.begin.id, time: now, revision: first } });
  renewLeases(staged, at, now);
  tables.pending.flush();
  useStagedTables(tables.sql, Math.max(tables.history.firstKeptSlot, at - limits.backup.batchesKeptByRestore));
  return { revision: first, now };
}

/**
 * Y2: the first revision after a restore. It grows with the time, faster than any namespace can write, so it also
 * exceeds all revisions of a lost deployment, or of an earlier restore elsewhere. It adds 2 because a watch continues
 * from the revision after the current one, which must count as compacted, too.
 */
const firstRevision = (current: Revision, backup: BeginRestore, now: LogTime): Revision =>
  revision(Math.max(now * limits.backup.revisionsPerMs, current + 2, backup.revision + 2));

/**
 * Y4: renews all leases, except ended ones (E5) and key leases (E19). Deletes those that only served locks, whose
 * entries were dropped.
 */
function renewLeases({ sql }: StoreTables, at: Slot, now: LogTime): void {
  sql.all(
    `DELETE FROM leases WHERE granted = 0 AND id NOT GLOB ? AND id NOT IN (SELECT lease FROM lease_keys)`,
    `${jobLeasePrefix}*`,
  );
  sql.all("UPDATE leases SET renewal = ?, renewed_at = ?, held_until = iif(held_until = 0, 0, NULL)", at, now);
}
