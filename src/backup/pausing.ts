/**
 * The lines of a backup that start work after its restore: schedules, queues whose jobs Synod pushes, and queues with
 * jobs for workers. That work may have been done since the backup (SPEC Y27).
 */
import { readQueue, readSettings, storedText } from "../store/jobs/storage/record.ts";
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

/** Follows the name of a queue in the key of its settings. */
const settingsSuffix = "\0s";

const textIn = ({ value, encoding }: Line): string =>
  encoding === undefined ? value : storedText(bytesOfBase64(value) ?? "");

const queueIn = ({ space, key }: Line): string | null =>
  space === "signal" && key.endsWith(settingsSuffix) ? key.slice(0, -settingsSuffix.length) : null;

/**
 * @param json a verified line. @param others the queues to pause although Synod does not push their jobs.
 * @returns the line with its schedule or queue paused, or else as it is.
 */
export function paused(json: string, others: readonly string[] = []): string {
  // Most lines are of other kinds, and need not be parsed.
  if (!json.includes('"schedule"') && !json.includes('"signal"')) return json;
  const line = JSON.parse(json) as Line;
  const queue = queueIn(line);
  if (queue === null && line.space !== "schedule") return json;
  const text = textIn(line);
  const isPulled = queue !== null && readSettings(text).push === null && readSettings(text).declared === null;
  if (isPulled && !others.includes(queue)) return json;
  const record = JSON.parse(text) as { readonly paused?: boolean };
  if (record.paused === true) return json;
  return JSON.stringify({ ...line, encoding: undefined, value: JSON.stringify({ ...record, paused: true }) });
}

/** @throws {DamagedBackup} */
export async function startsJobs(archive: Archive, place: BackupPlace, manifest: Manifest): Promise<boolean> {
  if (!("schedule" in manifest.counts || "signal" in manifest.counts)) return false;
  for await (const { lines } of pagesOf(archive, place, manifest))
    if (lines.some((line) => paused(line) !== line)) return true;
  return false;
}

/** What a restore pauses. */
export interface Pauses {
  readonly schedules: readonly string[];
  readonly queues: readonly string[];
  /** The settings of those queues that have none in the backup. */
  readonly addedRows: readonly string[];
}

/** @throws {DamagedBackup} */
export async function pausesOf(archive: Archive, place: BackupPlace, manifest: Manifest): Promise<Pauses> {
  const [schedules, withJobs]: [string[], string[]] = [[], []];
  const settings = new Map<string, string>();
  for await (const { lines } of pagesOf(archive, place, manifest)) {
    for (const json of lines.filter((one) => /"space":\s*"(schedule|signal|queue-state)"/.test(one))) {
      const line = JSON.parse(json) as Line;
      const [queue, state] = [queueIn(line), line.space === "queue-state" ? readQueue(textIn(line)) : null];
      if (queue !== null) settings.set(queue, json);
      else if (state !== null && state.waiting + state.running > 0) withJobs.push(line.key);
      else if (paused(json) !== json) schedules.push(line.key);
    }
  }
  const unset = withJobs.filter((queue) => !settings.has(queue));
  const edited = [...settings].flatMap(([queue, json]) => (paused(json, withJobs) === json ? [] : [queue]));
  const { revision } = manifest;
  const entry = { value: '{"paused":true}', createRevision: revision, modRevision: revision, version: 1 };
  const addedRows = unset.map((queue) =>
    JSON.stringify({ type: "record", space: "signal", key: queue + settingsSuffix, ...entry }),
  );
  return { schedules, queues: [...edited, ...unset].toSorted(), addedRows };
}
