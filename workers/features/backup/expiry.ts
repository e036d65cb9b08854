/** Deletes the scheduled backups that are older than the time for which they are kept. Upholds Y11. */
import { DamagedBackup, timeOfBackup, type BackupPlace, type WritableArchive } from "../../../src/backup/archive.ts";
import { supersedes, wasRestoredAfter } from "../../../src/backup/history.ts";
import { readManifest, type Manifest } from "../../../src/backup/manifest.ts";
import type { WrittenBackup } from "../../../src/backup/write.ts";
import { limits } from "../../../src/support/limits.ts";
import { isSpent, type RequestContext } from "../../context.ts";
import type { NamespaceRecord } from "../tokens/namespaces.ts";

/**
 * A renamed Worker starts empty, and backs up the little that clients write. The last backup of the earlier history is
 * then the only copy of the real data. So it stays until the namespace has been restored.
 * @param good the namespace's current backup, which is verified.
 * @param old names of expired backups, the oldest first.
 */
export async function deleteSuperseded(
  context: RequestContext,
  archive: WritableArchive,
  good: WrittenBackup,
  old: readonly string[],
): Promise<void> {
  const staying: Manifest[] = [good.manifest];
  const superseded: BackupPlace[] = [];
  for (const name of old.toReversed()) {
    if (isSpent(context)) break;
    const place = { namespace: good.place.namespace, name };
    const isReplaced = wasRestoredAfter(good.manifest, timeOfBackup(name) ?? Infinity);
    const manifest = isReplaced ? null : await readManifest(archive, place).catch(nullIfDamaged);
    if (manifest === null || staying.some((one) => supersedes(one, manifest))) superseded.unshift(place);
    else staying.push(manifest);
  }
  for (const place of superseded) if (isSpent(context) || !(await tryToRemove(archive, place))) return;
}

/**
 * A lock on the bucket refuses a deletion. All data is saved nevertheless, so the run does not fail. Locks end with age,
 * so a caller begins with the oldest backup, and stops at a refusal.
 */
async function tryToRemove(archive: WritableArchive, place: BackupPlace): Promise<boolean> {
  try {
    await archive.remove(place);
    return true;
  } catch (error) {
    console.log(JSON.stringify({ message: "an expired backup was not deleted", ...place, cause: String(error) }));
    return false;
  }
}

function nullIfDamaged(error: unknown): null {
  if (error instanceof DamagedBackup) return null;
  throw error;
}

/**
 * A deleted namespace has no turn in a run. Its backups expire with the calls that the turns have left. An idle
 * namespace gets no new backups, so the age of its last one counts from when a run last found it current.
 */
export async function expireDeleted(
  context: RequestContext,
  archive: WritableArchive,
  deleted: ReadonlyMap<string, NamespaceRecord>,
  keptMs: number,
): Promise<void> {
  let steps = 0;
  const mayGoOn = (): boolean => (steps += 1) <= limits.backup.expiryStepsPerRun && !isSpent(context);
  if (deleted.size === 0 || !mayGoOn()) return;
  for (const namespace of (await archive.namespaces()).filter((name) => deleted.has(name))) {
    if (!mayGoOn()) return;
    const names = (await archive.names(namespace)).filter((name) => timeOfBackup(name) !== null).toSorted();
    for (const name of names) {
      const currentAt = name === names.at(-1) ? (deleted.get(namespace)?.backedUpAt ?? 0) : 0;
      if (Math.max(timeOfBackup(name) ?? Infinity, currentAt) >= context.clock() - keptMs) continue;
      if (!mayGoOn()) return;
      if (!(await tryToRemove(archive, { namespace, name }))) break;
    }
  }
}
