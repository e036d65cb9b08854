/**
 * Finds the namespaces that backups know to be deleted. A new deployment has no tombstones, so only the marks in the
 * backups of the system namespace keep a deleted namespace from returning there (SPEC Y20).
 */
import type { Archive } from "../../backup/archive.ts";
import { hasTokens } from "../../backup/manifest.ts";
import { systemNamespace } from "../../support/names/system-namespace.ts";
import type { Backup } from "./choose.ts";
import { collectSources, type Sources } from "./recovery/sources.ts";
import { markedIn, recordsIn } from "./saving.ts";
import { nullIfNotRoot } from "./session.ts";

/** Whether a new deployment needs this backup of the system namespace. Gateways rebuild the list of names themselves. */
export const hasTokensOrMarks = async (system: Backup): Promise<boolean> =>
  hasTokens(system.manifest) || markedIn(await recordsIn(system)).length > 0;

/** For each marked namespace, the time of the latest backup that has its mark. */
export type Marks = Map<string, number>;

/** Unfinished and damaged backups are reported when their namespace is restored. */
const finishedBackups = async (archives: readonly Archive[], namespace: string): Promise<readonly Backup[]> =>
  (await collectSources({ note: () => undefined }, archives, namespace, [])).backups;

/**
 * Reads the newest readable backup of each history, because a later deployment may lack an earlier one's marks.
 * @param backups those of the system namespace, the newest first.
 */
export async function marksIn(backups: readonly Backup[]): Promise<Marks> {
  const marks: Marks = new Map();
  const readHistories = new Set<string | undefined>();
  for (const backup of backups) {
    const { history, time } = backup.manifest;
    if (readHistories.has(history)) continue;
    const records = await recordsIn(backup);
    if (records.length > 0) readHistories.add(history);
    for (const name of markedIn(records)) marks.set(name, Math.max(time, marks.get(name) ?? 0));
  }
  return marks;
}

export const marksInArchives = async (archives: readonly Archive[]): Promise<Marks> =>
  marksIn((await finishedBackups(archives, systemNamespace).catch(nullIfNotRoot)) ?? []);

/** A finished backup after the mark shows that another deployment uses the name again. */
export async function isDeleted(archives: readonly Archive[], marks: Marks, namespace: string): Promise<boolean> {
  const markedAt = marks.get(namespace);
  if (markedAt === undefined) return false;
  return (await finishedBackups(archives, namespace)).every(({ manifest }) => manifest.time <= markedAt);
}

/**
 * Leaves out the deleted data of a name that is used again. If that data was restored by name, a later backup has it.
 * The copy of one replica is not enough for that, because it may lack decisions.
 */
export function sinceMark(sources: Sources, markedAt: number | undefined): Sources {
  if (markedAt === undefined) return sources;
  const backups = sources.backups.filter(({ manifest }) => manifest.time > markedAt);
  return backups.some(({ manifest }) => manifest.replica === null) ? { ...sources, backups } : sources;
}
