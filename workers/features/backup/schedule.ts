/**
 * One run of the cron trigger: backs up every namespace that has changed, and deletes old backups (SPEC Y11). A run that
 * nears the platform's limits leaves the remaining namespaces to the next one, which begins with the oldest backup.
 */
import { DamagedBackup, timeOfBackup, type BackupPlace, type WritableArchive } from "../../../src/backup/archive.ts";
import { readManifest } from "../../../src/backup/manifest.ts";
import { verifyChecksums } from "../../../src/backup/read.ts";
import { writeBackup, type BackupSource, type WrittenBackup } from "../../../src/backup/write.ts";
import { limits } from "../../../src/support/limits.ts";
import { systemNamespace } from "../../../src/support/names/system-namespace.ts";
import { repeatDeletion } from "../../../src/support/text/deletion.ts";
import { pause, type RequestContext } from "../../context.ts";
import { Problem } from "../../http/responses/problems.ts";
import { read } from "../../replica-client/reads.ts";
import { inNamespace, listRecords } from "../../replica-client/system.ts";
import { decisionPage } from "../decisions/transfer.ts";
import { deletedProblem } from "../../replica-client/tombstones.ts";
import { listDefault, namespaceRecords } from "../tokens/namespaces.ts";
import { decisionsMark } from "./decisions-mark.ts";
import { historyOf } from "./history.ts";
import { firstPage, laterPage } from "./pages.ts";
import { backupRecords, nextAttempt, noteBackup, pausedUntil, type BackupRecord } from "./records.ts";
import { everyTokenEver } from "./restoring.ts";

export interface ScheduledRun {
  readonly written: string[];
  readonly unchanged: string[];
  readonly postponed: string[];
  readonly failed: { readonly namespace: string; readonly message: string }[];
}

/** @throws {Problem} if the system namespace cannot be read. */
export async function scheduledNamespaces(context: RequestContext): Promise<readonly string[]> {
  const hasTokens = (await listRecords(context, everyTokenEver, null, 1)).records.length > 0;
  // If it is unknown whether `default` exists, its backup is attempted, so that the run reports the failure.
  const doubtful = await listDefault(context).then(
    () => [],
    () => ["default"],
  );
  const records = await namespaceRecords(context);
  const listed = [...records].flatMap(([name, { deleted }]) => (deleted === true ? [] : [name]));
  const hasMarks = listed.length < records.size;
  // Skip a system namespace without API tokens and marks: its backup would supersede an old deployment's in the bucket.
  return [...new Set([...(hasTokens || hasMarks ? [systemNamespace] : []), ...doubtful, ...listed])];
}

/** @param context its `callsLeft` must include the calls to `archive`. @throws {Problem} if records cannot be read. */
export async function backUpAll(
  context: RequestContext,
  archive: WritableArchive,
  namespaces: readonly string[],
  keptMs: number,
): Promise<ScheduledRun> {
  const [until, fewestCalls] = [
    context.now() + limits.backup.scheduledBackupsMs,
    context.callsLeft() * limits.backup.scheduledCallsShare,
  ];
  const records = await backupRecords(context);
  const turnOf = (namespace: string): number =>
    records.get(namespace)?.turnAt ?? records.get(namespace)?.last?.time ?? 0;
  const { due = [], paused = [] } = Object.groupBy(namespaces, (namespace) =>
    pausedUntil(records.get(namespace) ?? {}, context.clock()) === null ? "due" : "paused",
  );
  // A paused namespace still has no backup, so the platform must not show this run as a success.
  const failed = paused.map((namespace) => ({ namespace, message: "paused after repeated failures: see /status" }));
  const run: ScheduledRun = { written: [], unchanged: [], postponed: [], failed };
  for (const [place, namespace] of due.toSorted((a, b) => turnOf(a) - turnOf(b)).entries()) {
    if (context.now() > until || context.callsLeft() < fewestCalls) {
      run.postponed.push(namespace);
      continue;
    }
    const [own, time] = [inNamespace(context, namespace), context.clock()];
    const before = records.get(namespace) ?? {};
    try {
      // The least recently tried namespace goes first. Record the try now, or after a crash it would be first again.
      if (place === 0) await noteBackup(own, { turnAt: time });
      run[await backUp(own, archive, before, time, keptMs)].push(namespace);
    } catch (error) {
      if (deletedProblem(own) !== null) {
        const failure = repeatDeletion(namespace);
        run.failed.push({ namespace, message: failure });
        // Earlier failures are not counted, because a pause would hide this advice.
        await noteBackup(own, { attempt: { time, failure }, turnAt: time }).catch(() => undefined);
        continue;
      }
      const message = (error instanceof Error ? error.message : String(error)).slice(0, 500).toWellFormed();
      // If earlier namespaces helped to use up the subrequests, this one keeps its place in line and its last result.
      const isPostponed = place > 0 && context.callsLeft() < limits.gateway.reservedCalls;
      if (isPostponed) run.postponed.push(namespace);
      else run.failed.push({ namespace, message });
      const record = isPostponed
        ? { attempt: before.attempt ?? { time, failure: null } }
        : { attempt: { ...nextAttempt(before, time), failure: message }, turnAt: time };
      // A failure to write the record is ignored, because `run` reports the outcome too.
      await noteBackup(own, record).catch(() => undefined);
    }
  }
  return run;
}

async function backUp(
  context: RequestContext,
  archive: WritableArchive,
  record: BackupRecord,
  time: number,
  keptMs: number,
) {
  const { namespace } = context;
  const names = (await archive.names(namespace)).filter((name) => timeOfBackup(name) !== null).toSorted();
  const isOld = (name: string): boolean => (timeOfBackup(name) ?? time) < time - keptMs;
  const old = names.filter(isOld).slice(0, limits.backup.deletedBackupsPerRun);
  const newest = names.at(-1);
  // An old backup is written again even without a change, so damage in the bucket does not stay unnoticed.
  const current =
    newest === undefined || isOld(newest)
      ? null
      : await ifCurrent(context, archive, { namespace, name: newest }, record, old.length > 0);
  const mark = current === null ? await decisionsMark(context) : null;
  const good = current ?? (await writeNew(context, archive, nextAttempt(record, time)));
  if (good === "empty") {
    if (newest !== undefined) throw new Error("the namespace has lost its data");
    await noteBackup(context, { attempt: { time, failure: null }, turnAt: time });
    return "unchanged";
  }
  const last = { time, revision: good.manifest.revision, by: "schedule" } as const;
  const marked = current === null ? { decisions: { backup: good.place.name, mark } } : {};
  await noteBackup(context, { last, ...marked, attempt: { time, failure: null }, turnAt: time });
  for (const name of old) await archive.remove({ namespace, name });
  return current === null ? "written" : "unchanged";
}

/**
 * @param verifies whether to check the checksums of all the backup's files, too.
 * @returns the backup if it is intact and up to date.
 */
async function ifCurrent(
  context: RequestContext,
  archive: WritableArchive,
  place: BackupPlace,
  record: BackupRecord,
  verifies: boolean,
): Promise<WrittenBackup | null> {
  try {
    const manifest = await readManifest(archive, place);
    const { result, revision, headers } = await read(
      context,
      { type: "linearizable" },
      { type: "position" },
      "position",
    );
    if (manifest?.slot !== result.slot || manifest.revision !== revision || result.isClosed) return null;
    if (manifest.history !== (await historyOf(context, headers["synod-region"]))) return null;
    if (!(await hasAllDecisions(context, { place, manifest }, record))) return null;
    if (verifies) await verifyChecksums(archive, place);
    return { place, manifest };
  } catch (error) {
    if (error instanceof DamagedBackup) return null;
    throw error;
  }
}

/** Reads at most one short page. @returns false also if the answer is unknown. */
async function hasAllDecisions(
  context: RequestContext,
  { place, manifest }: WrittenBackup,
  { decisions }: BackupRecord,
): Promise<boolean> {
  const mark = decisions?.backup === place.name ? decisions.mark : null;
  if (mark !== null && mark === (await decisionsMark(context))) return true;
  // Few decisions are counted, so that an outage of one region does not cause a backup of every idle namespace.
  const saved = manifest.counts["decision"] ?? 0;
  if (saved > limits.log.messagePageRows) return false;
  const page = await decisionPage(context, null);
  return page.next === null && page.decisions.length === saved;
}

async function writeNew(
  context: RequestContext,
  archive: WritableArchive,
  attempt: NonNullable<BackupRecord["attempt"]>,
): Promise<WrittenBackup | "empty"> {
  // Record the start of the attempt, so that `/status` shows a failure if the platform ends this run.
  await noteBackup(context, { attempt });
  const written = await writeBackup(sourceOf(context), archive);
  if (written === "gone")
    throw new Error(`the replica lost the state of the backup ${limits.backup.backupAttempts} times`);
  return written;
}

/**
 * Each page of decisions may be twice as long as the last one, until its bytes end it. An older acceptor or many open
 * proposals end a page early, and the other acceptors would read the rest of a long page in vain.
 */
function sourceOf(context: RequestContext): BackupSource {
  let lastLines = 0;
  const page: BackupSource["page"] = async (cursor) => {
    const fetched = await pageOf(context, cursor, Math.max(limits.log.messagePageRows, 2 * lastLines));
    lastLines = fetched === "gone" ? 0 : fetched.lines.length;
    return fetched;
  };
  return { namespace: context.namespace, replica: null, page };
}

async function pageOf(
  context: RequestContext,
  cursor: string | null,
  mostDecisions: number,
): ReturnType<BackupSource["page"]> {
  for (let attempt = 1; ; attempt += 1) {
    if (context.callsLeft() < limits.gateway.reservedCalls)
      throw new Error("the run has used its calls: raise SYNOD_SUBREQUESTS");
    // A long page may have been too slow for a call, so a retry asks for a short one.
    const rows = attempt === 1 ? mostDecisions : limits.log.messagePageRows;
    try {
      return await (cursor === null ? firstPage(context, null) : laterPage(context, cursor, rows));
    } catch (error) {
      if (!(error instanceof Problem) || (cursor === null && attempt === limits.backup.backupAttempts)) throw error;
      if (error.code === "catching-up" && attempt === limits.backup.backupAttempts) throw error;
      // After "gone", `writeBackup` starts again from the first page, possibly at another replica.
      if (error.code === "backup-gone" || attempt === limits.backup.backupAttempts) return "gone";
      await pause(context, attempt * limits.log.askAgainMs);
    }
  }
}
