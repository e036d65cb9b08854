/**
 * Finds the namespaces that backups know to be deleted. A new deployment has no tombstones, so only the marks in the
 * backups of the system namespace keep a deleted namespace from returning there (SPEC Y20).
 */
import { timeOfBackup, type Archive } from "../../backup/archive.ts";
import { hasTokens } from "../../backup/manifest.ts";
import { systemNamespace } from "../../support/names/system-namespace.ts";
import type { Backup } from "./choose.ts";
import { collectSources, recordsIn } from "./recovery/sources.ts";
import { markedIn } from "./saving.ts";
import { nullIfNotRoot } from "./session.ts";

/** Whether a new deployment needs this backup of the system namespace. Gateways rebuild the list of names themselves. */
export const hasTokensOrMarks = async (system: Backup): Promise<boolean> =>
  hasTokens(system.manifest) || markedIn(await recordsIn(system)).length > 0;

/** Reads the newest readable backup of each history, because a later deployment may lack an earlier one's marks. */
export async function deletedInArchives(archives: readonly Archive[]): Promise<readonly string[]> {
  // Unfinished and damaged backups are reported when the system namespace itself is restored.
  const sources = await collectSources({ note: () => undefined }, archives, systemNamespace, []).catch(nullIfNotRoot);
  const deleted: string[] = [];
  const readHistories = new Set<string | undefined>();
  for (const backup of sources?.backups ?? []) {
    const { history, time } = backup.manifest;
    if (readHistories.has(history)) continue;
    const records = await recordsIn(backup);
    if (records.length > 0) readHistories.add(history);
    for (const name of markedIn(records)) if (!(await hasBackupAfter(archives, name, time))) deleted.push(name);
  }
  return deleted;
}

/** A backup after the mark shows that another deployment uses the name again. */
async function hasBackupAfter(archives: readonly Archive[], namespace: string, time: number): Promise<boolean> {
  const names = await Promise.all(archives.map(async (archive) => archive.names(namespace)));
  return names.flat().some((name) => (timeOfBackup(name) ?? 0) > time);
}
