/** Finds the backup whose data a working namespace lacks, and words the operator's choice (SPEC Y16). */
import { DamagedBackup } from "../../../backup/archive.ts";
import { isSameHistory, supersedes } from "../../../backup/history.ts";
import { quoted } from "../../quoted.ts";
import { asDamaged, type Backup } from "../choose.ts";
import { commandFor } from "../order.ts";
import { decisionParts, readPosition } from "../sending.ts";
import { labelOf, type BackupSession } from "../session.ts";
import { hasData, type PresentState } from "./history.ts";
import { lackedKinds } from "./lacked.ts";

export interface PassedOver {
  readonly message: string;
  /** False if even an empty namespace must stay, because it was restored before (Y14). */
  readonly mayRestore: boolean;
}

/** The advice for a namespace that has its majority, and so takes a backup only by a restore. */
export function howToRestore({ url }: BackupSession, { archive: { directory }, place }: Backup): string {
  const flags = ["--namespace", place.namespace, "--backup", quoted(place.name), "--replace", "--other-history"];
  const command = commandFor({ directory, url }, "restore", [...flags, "--jobs", "pause"]);
  return `To go on without that backup, move it away. This saves the present data, and then restores the backup:${command}`;
}

/** @param backups the one with the highest revision comes first. */
export async function findPassedOver(
  session: BackupSession,
  namespace: string,
  present: PresentState,
  backups: readonly Backup[],
): Promise<PassedOver | null> {
  const candidates = backups.filter(hasData);
  if (candidates.length === 0) return null;
  const { last, restoredAt } = await readPosition(session, namespace);
  const passedOver = (backup: Backup, cause: string): PassedOver => ({
    message: `${cause} ${labelOf(backup.place)}. ${howToRestore(session, backup)}`,
    mayRestore: restoredAt === 0,
  });
  const startedEmpty = "it has started empty, or is in another deployment, and lacks the data in";
  const restoredOlder = `it was restored with the data of revision ${last?.revision}, and lacks the later writes in`;
  const isOfSource = ({ manifest }: Backup): boolean => last !== null && isSameHistory(last, manifest);

  const newer = candidates.find(({ manifest }) => {
    if (last === null || manifest.revision >= restoredAt) return !supersedes(present, manifest);
    // With `restore`, the operator has chosen what to drop. A recovery may not have seen this backup.
    return !(last.by === "restore" && supersedes(present, manifest)) && !supersedes(last, manifest);
  });
  if (newer !== undefined) return passedOver(newer, isOfSource(newer) ? restoredOlder : startedEmpty);

  if (last?.by === "recover") {
    // Decisions (write-once values) do not raise the revision, so even a newer source can lack some.
    const earlier = candidates.filter(({ manifest }) => manifest.replica === null && manifest.revision < restoredAt);
    const backup = earlier.find(isOfSource);
    return backup !== undefined && (await lacksDecisions(session, backup)) ? passedOver(backup, restoredOlder) : null;
  }

  const unknown = candidates.find(({ manifest }) => present.history === undefined || manifest.history === undefined);
  if (unknown === undefined || restoredAt > 0) return null;
  const lacked = await lackedKinds(session, unknown).catch(asDamaged(unknown.place));
  if (lacked.size === 0) return null;
  if (lacked.has("permanent") || (present.beganAt ?? 0) > unknown.manifest.time)
    return passedOver(unknown, startedEmpty);
  // Clients change data all the time, so a working namespace is no failure without a proof of its loss.
  if (present.beganAt === undefined) {
    const unsure = `${namespace} works, but it and its backup record no history. Either clients have changed, or all regions have lost, data in`;
    session.note(passedOver(unknown, unsure).message);
  }
  return null;
}

async function lacksDecisions(session: BackupSession, backup: Backup): Promise<boolean> {
  if (!("decision" in backup.manifest.counts)) return false;
  try {
    return (await lackedKinds(session, decisionParts(backup))).has("permanent");
  } catch (error) {
    if (!(error instanceof DamagedBackup)) throw error;
    session.note(`the backup ${labelOf(backup.place)} is damaged: ${error.message}`);
    return false;
  }
}
