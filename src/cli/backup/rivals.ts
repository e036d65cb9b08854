/**
 * Notices that the newest backup of a namespace may not have its data (SPEC Y26). After a loss of all storage, a client
 * writes a key, and the next scheduled backup has only that key. The real data is then in an older backup of another
 * history, a "rival". Rivals also arise if two deployments write to one directory.
 */
import { DamagedBackup, revisionOfBackup, timeOfBackup } from "../../backup/archive.ts";
import { isSameHistory, wasRestoredAfter } from "../../backup/history.ts";
import { readManifest } from "../../backup/manifest.ts";
import { CommandError } from "../../program/errors.ts";
import { systemNamespace } from "../../support/names/system-namespace.ts";
import { counted } from "../progress.ts";
import type { Backup } from "./choose.ts";
import { marksInArchives, sinceMark } from "./deleted.ts";
import { contentsOf } from "./inspect.ts";
import type { Order } from "./order.ts";
import { bestOfEachHistory, hasData, rivalsOf } from "./recovery/history.ts";
import { collectSources, type Sources } from "./recovery/sources.ts";
import { labelOf } from "./session.ts";

export type Selected =
  | { readonly type: "certain"; readonly backup: Backup }
  | {
      /** `after-loss`: one history has ended before that of the newest backup began. Otherwise `mixed`. */
      readonly type: "after-loss" | "mixed";
      /** The newest backup. */
      readonly backup: Backup;
      /** The best backup of each other history. */
      readonly rivals: readonly Backup[];
      /** The backups of all these histories. */
      readonly backups: readonly Backup[];
    };

/** Applies `--backup`. @param backup the named backup, or else the newest. */
export async function select({ backup: wish, directory }: Order, backup: Backup): Promise<Selected> {
  const certain = { type: "certain", backup } as const;
  if (wish.type === "named") return certain;
  // Each manifest in the bucket costs a request, and a namespace has hundreds.
  if (directory === undefined && (await beginsInSameHistory(backup))) return certain;

  const { place, manifest } = backup;
  const { backups, damaged, rivals } = await findRivals(backup);
  const [rival] = rivals;
  const highest = Math.max(manifest.revision, rival?.manifest.revision ?? 0);
  const hidden = damaged.find(({ revision }) => revision > highest);
  if (hidden !== undefined && wish.type !== "latest") {
    const cause = `the backup ${labelOf(hidden.place)} may have the data from before a loss, but ${hidden.cause}`;
    throw new CommandError(`${cause}. Move it away, or choose with --from ${place.namespace} --backup NAME`);
  }
  if (rival === undefined) return certain;
  const overlaps = backups.some(
    (one) => one.manifest.time < rival.manifest.time && rivalsOf(rival, [one]).length > 0 && hasData(one),
  );
  if (rivals.length > 1 || overlaps) return { type: "mixed", backup, rivals, backups };
  if (wish.type === "latest") return certain;
  return wish.type === "before-loss"
    ? { type: "certain", backup: rival }
    : { type: "after-loss", backup, rivals, backups };
}

/** @returns the backups of the namespace, and the best one of each history with data that `backup` does not supersede. */
export async function findRivals(backup: Backup): Promise<Sources & { readonly rivals: readonly Backup[] }> {
  const { archive, place } = backup;
  const all = await collectSources({ note: () => undefined }, [archive], place.namespace, []);
  const mayBeDeleted = place.namespace !== systemNamespace && rivalsOf(backup, all.backups).length > 0;
  const markedAt = mayBeDeleted ? (await marksInArchives([archive])).get(place.namespace) : undefined;
  const sources = sinceMark(all, markedAt);
  return { ...sources, rivals: bestOfEachHistory(rivalsOf(backup, sources.backups)) };
}

/** True if the revisions never went back, and the oldest backup that may be a rival is none. */
async function beginsInSameHistory({ archive, place: { namespace }, manifest }: Backup): Promise<boolean> {
  const names = await archive.names(namespace);
  const open = names.filter((name) => !wasRestoredAfter(manifest, timeOfBackup(name) ?? Infinity));
  const [name] = open;
  if (name === undefined) return true;
  if (open.some((one) => revisionOfBackup(one) > manifest.revision)) return false;
  const oldest = await readManifest(archive, { namespace, name }).catch((error: unknown) => {
    if (error instanceof DamagedBackup) return null;
    throw error;
  });
  return oldest !== null && isSameHistory(oldest, manifest);
}

/** The best backup of a history, with the number and the start of all its backups. A stray history has few. */
export function describeHistory({ place, manifest }: Backup, backups: readonly Backup[], role: string): string {
  const times = backups.filter((one) => isSameHistory(one.manifest, manifest)).map((one) => one.manifest.time);
  const since = new Date(times.reduce((a, b) => Math.min(a, b), manifest.time)).toISOString();
  const history = `history ${manifest.history ?? "without an id"} has ${counted(times.length, "backup")} since ${since}`;
  return `${labelOf(place)}  ${role}: ${contentsOf(manifest)} (${history})`;
}

/** One line for each backup among which the operator must choose. @param isOwn whether the target made the newest. */
export function candidatesOf(selected: Selected, isOwn: boolean): readonly string[] {
  if (selected.type === "certain") return [];
  const { backup, rivals, backups } = selected;
  return [
    describeHistory(backup, backups, `the latest, ${isOwn ? "of" : "not known to be of"} the present data`),
    ...rivals.map((rival) => describeHistory(rival, backups, "older")),
  ];
}
