/**
 * Keeps a recovery within one history, or words the operator's choice between several (SPEC Y16).
 *
 * A test server's backup may lie among those of production, and have the higher revision. It looks just like the backup
 * from before a loss of all regions. So the message recommends no source, and says which one is the deployment's own.
 */
import { isSameHistory, type State } from "../../../backup/history.ts";
import { CommandError } from "../../../program/errors.ts";
import { quoted } from "../../quoted.ts";
import type { Backup } from "../choose.ts";
import { describeHistory } from "../rivals.ts";
import { labelOf, type BackupSession } from "../session.ts";
import { bestOfEachHistory, hasData, rivalsOf } from "./history.ts";
import { howToRestore } from "./passed-over.ts";
import type { Sources } from "./sources.ts";

/** What the deployment itself has of the namespace. */
export interface OwnData {
  /** The copies of the surviving replicas that this run has saved. An older copy may be from any deployment. */
  readonly survivors: readonly Backup[];
  /** Only if the namespace works. */
  readonly present: State | undefined;
}

/**
 * Keeps the sources of one history, and those that it supersedes.
 * @throws {CommandError} if the operator must choose between histories.
 */
export function inOneHistory(session: BackupSession, { backups, damaged }: Sources, own: OwnData): Sources {
  // Y2: only the source with the highest revision can supersede all others.
  const best = backups.find(hasData);
  if (best === undefined) return { backups, damaged };
  const rivals = rivalsOf(best, backups);
  if (!rivals.some(hasData)) return { backups: backups.filter((one) => !rivals.includes(one)), damaged };

  const candidates = [best, ...bestOfEachHistory(rivals)];
  const ownFirst = candidates.toSorted((a, b) => Number(isOwn(b, own)) - Number(isOwn(a, own)));
  const choices = ownFirst.map(
    (one) => `\n- ${describeHistory(one, backups, roleOf(one, own))}. ${howToChoose(session, one, own)}`,
  );
  const cause = "one is from another deployment, or from before all regions were lost";
  throw new CommandError(`its sources belong to different histories: ${cause}. Choose one:${choices.join("")}`);
}

function isOwn({ manifest }: Backup, { survivors, present }: OwnData): boolean {
  const state = present ?? survivors[0]?.manifest;
  return state !== undefined && isSameHistory(state, manifest);
}

function roleOf(backup: Backup, own: OwnData): string {
  const { survivors, present } = own;
  if (survivors.includes(backup)) return `the surviving replica in ${backup.manifest.replica}, of this deployment`;
  if (present === undefined && survivors.length === 0) return "a backup";
  const data = present === undefined ? "the surviving data" : "the present data";
  return isOwn(backup, own) ? `a backup of ${data}` : `a backup of other data, which would replace ${data}`;
}

function howToChoose(session: BackupSession, backup: Backup, own: OwnData): string {
  if (own.present === undefined)
    return `To use it, run this command again with --backup ${quoted(labelOf(backup.place))}`;
  // A restore of its own backup would drop the later writes of a namespace that works.
  return isOwn(backup, own) ? "To keep that data, move the other backups away" : howToRestore(session, backup);
}
