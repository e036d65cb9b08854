/**
 * Deletes workflow runs that ended long ago, or that exceed the number kept. That happens when another run ends, so an
 * idle namespace needs no timer. A large run disappears for clients at once, and loses its keys over several commands.
 */
import type { ByteString } from "../../../support/brand.ts";
import { wholeNamespace } from "../storage/order.ts";
import { digestOf, endOfKeptKey, keepKey } from "../queues/kept-keys.ts";
import type { JobWork } from "../queues/work.ts";
import { hasCleanUpBegun } from "./begun-clean-up.ts";
import { inputName } from "./definition.ts";
import { contentsOf, runCountsKey, runKey, runOfId, uniqueRunKey, type RunName } from "./keys.ts";
import { OpenRun } from "./open-run.ts";
import { countsForm, keptUntil, type RunState } from "./record.ts";

/** How many old runs are deleted when a run ends. It is more than one, so that a backlog shrinks. */
const runsAtOnce = 2;
const keysAtOnce = 100;

/** @param state the state of the run that has just ended. Failed runs are deleted by age only. */
export function retireOldRuns(work: JobWork, workflow: string, state: RunState): void {
  for (const { rank, name } of work.order.page(wholeNamespace, "keptRuns", { after: null, limit: runsAtOnce })) {
    if (rank <= work.now) retire(work, runOfId(name));
  }
  const surplus = (work.read(runCountsKey(workflow), countsForm.read)?.[state] ?? 0) - work.limits.endedJobs;
  if (state === "failed" || surplus <= 0) return;
  const oldest = work.order.page(workflow, "runs", { group: state, after: null, limit: Math.min(surplus, runsAtOnce) });
  for (const { name: run } of oldest) retire(work, { workflow, run });
}

/** J33: true if a new run may take this run's deduplication key, because it was cancelled or is past its retention. */
export function isKeyFree(run: OpenRun): boolean {
  const { work, record } = run;
  if (freesNoKeyInOlderLog(work) || record.state === "running") return false;
  return keptUntil(record) <= work.now || (record.state === "cancelled" && !isCleanedUp(run));
}

/** Such a run keeps its key. A repeated request would ship the refunded order, as the bank ignores the second payment. */
const isCleanedUp = (run: OpenRun): boolean =>
  keepsKeyAfterCleanUp(run) && run.record.state === "cancelled" && hasCleanUpBegun(run);

function retire(work: JobWork, name: RunName | null): void {
  // Skips a run that this command has changed, because `keysAfter` would miss its new keys.
  const run = name === null || work.hasChanged(runKey(name)) ? null : OpenRun.find(work, name);
  // J39: a run stays while its cancelled jobs still run, because other runs may wait for them.
  if (run === null || run.record.stopping > 0) return;
  if (run.record.key !== null) giveUpKey(run, uniqueRunKey(run.name.workflow, run.record.key));
  deleteSome(run);
}

/** J98: the key of a done or cleaned-up run stays taken if the run is deleted before its retention has passed. */
function giveUpKey(run: OpenRun, key: ByteString): void {
  const { work, record } = run;
  const isCancelled = isCleanedUp(run);
  const until = record.state === "done" || isCancelled ? endOfKeptKey(work, keptUntil(record)) : null;
  if (until === null) return work.delete(key);
  const digest = digestOf(work, run.resultOf(inputName), record);
  const limit = record.deadline?.ms ?? 0;
  keepKey(work, key, { name: run.name.run, until, digest, limit, ...(isCancelled && { isCancelled }) });
}

/** Deletes keys of the run until the command has done as much work as it may. A timer deletes the rest. */
export function deleteSome(run: OpenRun): void {
  const { work } = run;
  const prefix = contentsOf(run.name);
  do {
    const keys = work.keysAfter(prefix, (run.record.deletedTo ?? prefix) as ByteString, keysAtOnce);
    for (const key of keys) work.delete(key);
    run.change({ deletedTo: keys.at(-1) ?? prefix, wakeAt: work.now });
    if (keys.length < keysAtOnce) return run.remove();
  } while (!work.isSpent);
}

// --- logs from before 0.16.0, which must replay as they did then ---

/** Before 0.3.0, a run kept its key until it was deleted. */
const freesNoKeyInOlderLog = (work: JobWork): boolean => !work.hasJobRows;

/** Before 0.16.0, a cancelled run gave up its key even if its clean-up had begun. */
const keepsKeyAfterCleanUp = (run: OpenRun): boolean => run.work.hasRulesOf0160;
