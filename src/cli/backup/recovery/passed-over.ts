/** Finds the backup whose data a working namespace lacks, and words the operator's choice (SPEC Y16). */
import { DamagedBackup } from "../../../backup/archive.ts";
import { pagesOf } from "../../../backup/read.ts";
import { SynodError } from "../../../client/index.ts";
import type { Backup } from "../choose.ts";
import { readPosition } from "../sending.ts";
import { labelOf, type BackupSession } from "../session.ts";
import { hasData, isSameHistory, supersedes, type State } from "./history.ts";

export interface PassedOver {
  readonly message: string;
  /** True if the namespace was ever restored. A recovery then leaves it as it is (Y14). */
  readonly isRestored: boolean;
}

export const howToChoose = ({ place: { namespace, name } }: Backup): string =>
  `To use that backup, run synod restore DIR --namespace ${namespace} --backup ${name} --replace --lost-majority, ` +
  "which saves the present data first. For a backup in the bucket, write --stored for DIR. " +
  "To go on without that backup, move it away";

/** @param backups the one with the highest revision comes first. */
export async function findPassedOver(
  session: BackupSession,
  namespace: string,
  present: State,
  backups: readonly Backup[],
): Promise<PassedOver | null> {
  const candidates = backups.filter(hasData);
  if (candidates.length === 0) return null;
  const { last, restoredAt } = await readPosition(session, namespace);
  const isLacking = ({ manifest }: Backup): boolean => {
    if (last === null || manifest.revision >= restoredAt) return !supersedes(present, manifest);
    // With `restore`, the operator has chosen what to drop. A recovery may not have seen this backup.
    if (last.by === "restore" && supersedes(present, manifest)) return false;
    // Decisions (write-once values) do not raise the revision.
    const hasLaterDecisions = manifest.replica === null && manifest.time > last.time && "decision" in manifest.counts;
    return (hasLaterDecisions && manifest.revision === last.revision) || !supersedes(last, manifest);
  };
  const isRestored = restoredAt > 0;
  const unsure = candidates.find(({ manifest }) => present.history === undefined || manifest.history === undefined);
  const backup =
    candidates.find(isLacking) ??
    (unsure !== undefined && !isRestored && (await differs(session, unsure)) ? unsure : null);
  if (backup === null) return null;
  const cause =
    last !== null && isSameHistory(last, backup.manifest)
      ? `it was restored with the data of revision ${last.revision}, and lacks the later writes in`
      : "it has started empty, or is in another deployment, and lacks the data in";
  return { message: `${cause} ${labelOf(backup.place)}. ${howToChoose(backup)}`, isRestored };
}

/** The fields that a line of a backup shares with a listed key, or with a decision. */
type Item = Readonly<Partial<Record<"key" | "id" | "value", string> & Record<"keyEncoding" | "encoding", "base64">>>;

const bytesOf = ({ key = "", keyEncoding, value = "", encoding }: Item): string =>
  `${Buffer.from(key, keyEncoding).toString("base64")} ${Buffer.from(value, encoding).toString("base64")}`;

const sampleSize = 20;

/**
 * Compares a sample of the data, because versions before 0.5.0 name no history. Only a difference is proof, so the
 * operator gets a warning if none is found.
 */
async function differs(session: BackupSession, { archive, place, manifest }: Backup): Promise<boolean> {
  const get = async <Json>(path: string): Promise<Partial<Json> | null> =>
    session.send<Json>(place.namespace, { method: "GET", path }).catch((error: unknown) => {
      if (SynodError.is(error, "decision-not-found")) return {};
      // The revision may be compacted, or the API token may not read the data.
      if (SynodError.is(error) && !error.retryable) return null;
      throw error;
    });
  const listed = await get<{ keys: readonly Item[] }>(`/kv?revision=${manifest.revision}&limit=${sampleSize}`);
  const unmatched = new Set(listed?.keys?.map(bytesOf));
  let decisions: readonly Item[] = [];
  try {
    for await (const { type, lines } of pagesOf(archive, place, manifest)) {
      const items = lines.map((line) => JSON.parse(line) as Item);
      for (const item of items) if (unmatched.size > 0) unmatched.delete(bytesOf(item));
      // An interrupted restore lacks the last decisions. The copy of a replica has only votes.
      if (type === "decision" && manifest.replica === null) decisions = items.slice(-sampleSize);
    }
  } catch (error) {
    if (!(error instanceof DamagedBackup)) throw error;
    session.note(`the backup ${labelOf(place)} is damaged: ${error.message}`);
    unmatched.clear();
  }
  if (unmatched.size > 0) return true;
  for (const saved of decisions) {
    const found = await get<Item>(`/decisions/${encodeURIComponent(saved.id ?? "")}`);
    if (found !== null && (found.value === undefined || bytesOf(found) !== bytesOf(saved))) return true;
  }
  const advice = `If all regions have lost ${place.namespace} since then, use synod restore --replace`;
  session.note(`${labelOf(place)} seems not to be needed, but versions before 0.5.0 record no history. ${advice}`);
  return false;
}
