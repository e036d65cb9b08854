/** `synod backup list` and `synod backup verify`. */
import { DamagedBackup, type Archive, type BackupPlace } from "../../backup/archive.ts";
import { totalBytes, totalLines, readManifest, type Manifest } from "../../backup/manifest.ts";
import { verifyBackup } from "../../backup/read.ts";
import { CommandError } from "../../program/errors.ts";
import { counted, showProgress } from "../progress.ts";
import type { Backup } from "./choose.ts";
import { isNamed, labelOf, type BackupSession } from "./session.ts";

/** The counts that the summary shows, each with its noun. A manifest also counts other kinds of records. */
const nouns = {
  key: "key",
  lease: "lease",
  job: "job",
  run: "run",
  schedule: "schedule",
  decision: "decision",
  "rate-limit": "rate limit",
  "system-token": "API token",
};

export function contentsOf(manifest: Manifest): string {
  const counts = Object.entries(nouns).flatMap(([name, noun]) => {
    const count = manifest.counts[name];
    return count === undefined ? [] : [counted(count, noun)];
  });
  return [...counts, `${counted(totalLines(manifest), "line")} in ${counted(totalBytes(manifest), "byte")}`].join(", ");
}

/** The checksums of one replica's copy are right, although it may have less than the namespace had. */
const gapsOf = ({ replica }: Manifest): string =>
  replica === null ? "" : `. It is from ${replica} alone, and may lack decisions and the last writes`;

export const jsonOfBackup = (place: BackupPlace, manifest: Manifest): object => ({
  ...place,
  time: manifest.time,
  revision: manifest.revision,
  history: manifest.history,
  lines: totalLines(manifest),
  bytes: totalBytes(manifest),
  counts: manifest.counts,
});

export async function verifyWithProgress(session: BackupSession, { archive, place, manifest }: Backup): Promise<void> {
  const all = counted(totalLines(manifest), "line");
  await verifyBackup(archive, place, manifest, (lines) => {
    session.signal.throwIfAborted();
    showProgress(`verifying ${labelOf(place)}: ${lines.toLocaleString("en-US")} of ${all}`);
  });
}

/** The backups of the given namespace, or of all namespaces. Within a namespace the oldest comes first. */
async function placesIn(archive: Archive, namespace: string | undefined, only: string | undefined) {
  const places: BackupPlace[] = [];
  for (const one of (await archive.namespaces()).toSorted()) {
    if (namespace !== undefined && one !== namespace) continue;
    for (const name of await archive.names(one)) places.push({ namespace: one, name });
  }
  return places.filter((place) => isNamed(place, only));
}

export interface Selection {
  readonly namespace?: string | undefined;
  readonly backup?: string | undefined;
}

/** Prints each backup with its state. An unfinished backup is no failure by itself: it may still be in progress. */
export async function inspect(
  session: BackupSession,
  archive: Archive,
  verb: "list" | "verify",
  only: Selection,
): Promise<void> {
  let hasGood = false;
  for (const place of await placesIn(archive, only.namespace, only.backup)) {
    try {
      const manifest = await readManifest(archive, place);
      if (manifest === null) {
        session.report(`${labelOf(place)}  unfinished: it has no manifest`, { ...place, state: "unfinished" });
        continue;
      }
      if (verb === "verify") await verifyWithProgress(session, { archive, place, manifest });
      const state = verb === "verify" ? "verified" : "finished";
      session.report(`${labelOf(place)}  ${state}: ${contentsOf(manifest)}${gapsOf(manifest)}`, {
        ...jsonOfBackup(place, manifest),
        ...(manifest.replica !== null && { replica: manifest.replica }),
        state,
      });
      hasGood = true;
    } catch (error) {
      if (!(error instanceof DamagedBackup)) throw error;
      session.report(`${labelOf(place)}  damaged: ${error.message}`, {
        ...place,
        state: "damaged",
        cause: error.message,
      });
      session.exitCode = 1;
    }
  }
  if (hasGood || session.exitCode !== 0) return;
  if (verb === "verify") throw new CommandError("there is no finished backup");
  session.note("there is no finished backup");
}
