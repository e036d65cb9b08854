/**
 * The lines of a backup that make Synod start work by itself: schedules, and the settings of queues whose jobs it
 * pushes. A copy that runs them repeats the jobs of its original (SPEC Y27).
 */
import { readSettings, storedText } from "../store/jobs/storage/record.ts";
import { bytesOfBase64 } from "../support/bytes.ts";
import type { Archive, BackupPlace } from "./archive.ts";
import type { Manifest } from "./manifest.ts";
import { pagesOf } from "./read.ts";

interface Line {
  readonly space?: string;
  readonly key: string;
  readonly value: string;
  readonly encoding?: "base64";
}

/** @param json a verified line. @returns the line with its schedule or pushed queue paused, or else as it is. */
export function paused(json: string): string {
  // Most lines are of other kinds, and need not be parsed.
  if (!json.includes('"schedule"') && !json.includes('"signal"')) return json;
  const { encoding, ...line } = JSON.parse(json) as Line;
  const isSettings = line.space === "signal" && line.key.endsWith("\0s");
  if (!isSettings && line.space !== "schedule") return json;
  const text = encoding === undefined ? line.value : storedText(bytesOfBase64(line.value) ?? "");
  if (isSettings && readSettings(text).push === null && readSettings(text).declared === null) return json;
  const record = JSON.parse(text) as { readonly paused?: boolean };
  if (record.paused === true) return json;
  return JSON.stringify({ ...line, value: JSON.stringify({ ...record, paused: true }) });
}

/** @throws {DamagedBackup} */
export async function startsJobs(archive: Archive, place: BackupPlace, manifest: Manifest): Promise<boolean> {
  if (!("schedule" in manifest.counts || "signal" in manifest.counts)) return false;
  for await (const { lines } of pagesOf(archive, place, manifest))
    if (lines.some((line) => paused(line) !== line)) return true;
  return false;
}
