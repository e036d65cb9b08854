/**
 * All that a cron run does, apart from the platform: the backups, the log line, the summary, and the expiry of the
 * backups of deleted namespaces. Upholds Y23.
 */
import type { WritableArchive } from "../../../src/backup/archive.ts";
import type { RequestContext } from "../../context.ts";
import { expiringTokens } from "../tokens/expiring.ts";
import type { NamespaceRecord } from "../tokens/namespaces.ts";
import { expireDeleted } from "./expiry.ts";
import { retried } from "./retried.ts";
import { backUpAll, scheduledNamespaces, type ScheduledRun } from "./schedule.ts";
import { summaryOf, summaryWarnings, writeSummary } from "./summary.ts";

/**
 * @param context its `callsLeft` must include the calls to `archive`.
 * @throws {Problem} if the system namespace cannot be read or written. A failed backup is only part of the result.
 */
export async function cronRun(
  context: RequestContext,
  archive: WritableArchive,
  keptMs: number,
): Promise<ScheduledRun> {
  const expiring = await retried(context, async () => expiringTokens(context));
  const deleted = new Map<string, NamespaceRecord>();
  const namespaces = await retried(context, async () =>
    scheduledNamespaces(context, (name, mark) => void deleted.set(name, mark)),
  );
  const run = await backUpAll(context, archive, namespaces, keptMs);
  const summary = summaryOf(context, run, expiring.length);
  // The warnings come first, because the platform cuts off a long log.
  const head = { message: "scheduled backups", warnings: summaryWarnings(summary).map(({ message }) => message) };
  const { written, unchanged, postponed, failed, damaged } = run;
  console.log(JSON.stringify({ ...head, failed, damaged, postponed, unchanged: unchanged.length, written }));
  await retried(context, async () => writeSummary(context, summary));
  await expireDeleted(context, archive, deleted, keptMs);
  return run;
}
