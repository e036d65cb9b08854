/**
 * One run of the cron trigger: gives each namespace a turn, several at once (SPEC Y21, Y22). A run that nears the
 * platform's limits postpones the remaining namespaces, and the next run begins with them.
 */
import type { WritableArchive } from "../../../src/backup/archive.ts";
import { limits } from "../../../src/support/limits.ts";
import { systemNamespace } from "../../../src/support/names/system-namespace.ts";
import type { RequestContext } from "../../context.ts";
import { inNamespace, listRecords } from "../../replica-client/system.ts";
import { listDefault, namespaceRecords, type NamespaceRecord } from "../tokens/namespaces.ts";
import { backupRecords, pausedUntil } from "./records.ts";
import { everyTokenEver } from "./restoring.ts";
import { retried } from "./retried.ts";
import { Turn, type SharedByTurns } from "./turn.ts";

export interface ScheduledRun {
  readonly written: string[];
  readonly unchanged: string[];
  readonly postponed: string[];
  readonly failed: { readonly namespace: string; readonly message: string }[];
  /** The namespaces that have lost an acceptor. */
  readonly damaged: string[];
}

/** @param onDeleted gets each namespace that is marked as deleted. @throws {Problem} if the list cannot be read. */
export async function scheduledNamespaces(
  context: RequestContext,
  onDeleted: (namespace: string, mark: NamespaceRecord) => void = () => undefined,
): Promise<readonly string[]> {
  const hasTokens = (await listRecords(context, everyTokenEver, null, 1)).records.length > 0;
  // If it is unknown whether `default` exists, its backup is attempted, so that the run reports the failure.
  const doubtful = await listDefault(context).then(
    () => [],
    () => ["default"],
  );
  const records = await namespaceRecords(context);
  const listed = [...records].flatMap(([name, { deleted }]) => (deleted === true ? [] : [name]));
  for (const [name, record] of records) if (record.deleted === true) onDeleted(name, record);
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
  const until = context.now() + limits.backup.scheduledBackupsMs;
  // The lanes end one by one, so that the running backups and the summary still have their calls.
  const hasRoom = (lane: number): boolean =>
    context.now() <= until && context.callsLeft() >= limits.gateway.reservedCalls + lane * limits.backup.callsPerBackup;
  const records = await retried(context, async () => backupRecords(context));
  const turnOf = (namespace: string): number =>
    records.get(namespace)?.turnAt ?? records.get(namespace)?.last?.time ?? 0;
  const { due = [], paused = [] } = Object.groupBy(namespaces, (namespace) =>
    pausedUntil(records.get(namespace) ?? {}, context.clock()) === null ? "due" : "paused",
  );
  // A paused namespace still has no backup, so the platform must not show this run as a success.
  const failed = paused.map((namespace) => ({ namespace, message: "paused after repeated failures: see /status" }));
  const run: ScheduledRun = { written: [], unchanged: [], postponed: [], failed, damaged: [] };
  const shared: SharedByTurns = {
    archive,
    keptMs,
    lock: newLock(),
    hasRoom: () => hasRoom(1),
    onDamage: (namespace) => void run.damaged.push(namespace),
  };
  const save = async (namespace: string, { isAlone }: { readonly isAlone: boolean }): Promise<void> => {
    const turn = new Turn(inNamespace(context, namespace), shared, records.get(namespace) ?? {}, isAlone);
    const outcome = await turn.take();
    if (outcome.type === "failed") run.failed.push({ namespace, message: outcome.message });
    else run[outcome.type].push(namespace);
  };
  const [first, ...line] = due.filter((name) => name !== systemNamespace).toSorted((a, b) => turnOf(a) - turnOf(b));
  const runLane = async (lane: number): Promise<void> => {
    while (hasRoom(lane)) {
      const namespace = line.shift();
      if (namespace === undefined) return;
      await save(namespace, { isAlone: false });
    }
  };

  if (due.includes(systemNamespace)) await save(systemNamespace, { isAlone: true });
  // The least recently tried namespace may need all the calls of a run.
  if (first !== undefined) await save(first, { isAlone: true });
  await Promise.all(Array.from({ length: limits.backup.backupLanes }, async (_, at) => runLane(at + 1)));
  return withoutDeleted(context, { ...run, postponed: [...run.postponed, ...line] });
}

/** A mutex that serves its callers in order. */
function newLock(): SharedByTurns["lock"] {
  let lastRelease = Promise.resolve();
  return async () => {
    const earlier = lastRelease;
    const { promise, resolve } = Promise.withResolvers<void>();
    lastRelease = promise;
    await earlier;
    return resolve;
  };
}

/** Y20: a namespace whose deletion has completed during the run needs no backup. */
async function withoutDeleted(context: RequestContext, run: ScheduledRun): Promise<ScheduledRun> {
  const { failed, postponed, damaged } = run;
  if (failed.length + postponed.length + damaged.length === 0) return run;
  // If the list cannot be read, the run must still report its results.
  const records = await retried(context, async () => namespaceRecords(context)).catch(() => null);
  const exists = (namespace: string): boolean => records?.get(namespace)?.deleted !== true;
  return {
    ...run,
    failed: failed.filter(({ namespace }) => exists(namespace)),
    postponed: postponed.filter(exists),
    damaged: damaged.filter(exists),
  };
}
