/**
 * Records the answers and stored data of a released version. Add it to `versions.ts` and write its `commands.json`.
 * Usage: npm run released -- --version VERSION
 * The release is built from the git history, or from the directory `--checkout`.
 * `--runs N` sets the repetitions (5). Values that vary are recorded by type, so use a busy machine to make them vary.
 * `--only NAME` records only `api`, `project` or one data set.
 * `--group NAME` records one group of `api`, and keeps the others. `--stored` reads the existing data sets.
 */
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { leaveDeveloperSettings } from "../../support/developer-settings.ts";
import type { Json } from "./json.ts";
import { archiveOf, readArchive, writeArchive } from "./archive.ts";
import { checkoutOf } from "./checkout.ts";
import { launch } from "./launch.ts";
import { open, start } from "./opened.ts";
import { playAll } from "./play.ts";
import { releasesWithProject, storeProject } from "./project.ts";
import { readRecording, recordingOf, writeRecording } from "./recording.ts";
import { readSet, serveChecked, setOf, setsOf, type SetName } from "./stored-sets.ts";
import { folderOf, lastRelease, released, type Release } from "./versions.ts";

async function recordApi(version: Release, checkout: string, runs: number, group?: string): Promise<void> {
  const all: ReadonlyMap<string, Json>[] = [];
  for (let run = 1; run <= runs; run += 1) {
    const directory = mkdtempSync(join(tmpdir(), "synod-released-"));
    const synod = await launch(checkout, join(directory, "data"));
    try {
      all.push(await playAll(synod.url, group));
    } finally {
      await synod.stop();
      rmSync(directory, { recursive: true, force: true });
    }
    console.log(`run ${run} of ${runs}: ${all.at(-1)?.size} answers`);
  }
  const before = group === undefined ? [] : [...readRecording(version, "api")];
  const kept = before.filter(([request]) => !request.startsWith(`${group}:`));
  writeRecording(version, "api", new Map([...kept, ...recordingOf(all)].toSorted(([a], [b]) => (a < b ? -1 : 1))));
}

async function storeSet(version: string, checkout: string, name: SetName): Promise<void> {
  const { shape, write, opensEmpty } = setOf(name);
  const directory = mkdtempSync(join(tmpdir(), "synod-released-"));
  const dataDir = join(directory, "data");
  const running = await start(checkout, shape, dataDir);
  const notes = await write(running);
  await running.stop();
  const archive = archiveOf(dataDir, Date.now(), notes);
  rmSync(directory, { recursive: true, force: true });
  writeArchive(version, name, opensEmpty ? { ...archive, files: [] } : archive);
}

async function recordSet(version: string, checkout: string, runs: number, name: SetName): Promise<void> {
  const archive = readArchive(version, name);
  const all: ReadonlyMap<string, Json>[] = [];
  for (let run = 1; run <= runs; run += 1) {
    const opened = await open(checkout, setOf(name).shape, archive);
    all.push(await readSet(name, opened, archive.notes));
    await opened.stop();
    console.log(`${name}, run ${run} of ${runs}: ${all.at(-1)?.size} answers`);
  }
  writeRecording(version, name, recordingOf(all));
}

leaveDeveloperSettings();

const { values } = parseArgs({
  options: {
    version: { type: "string" },
    checkout: { type: "string" },
    runs: { type: "string", default: "5" },
    only: { type: "string" },
    group: { type: "string" },
    stored: { type: "boolean", default: false },
  },
});
const version = released.find((one) => one === values.version);
if (version === undefined) throw new Error(`--version must be one of ${released.join(", ")}`);
const checkout = values.checkout === undefined ? await checkoutOf(version) : resolve(values.checkout);
mkdirSync(folderOf(version), { recursive: true });
const runs = Number(values.runs);
const isWanted = (name: string): boolean => (values.group === undefined ? (values.only ?? name) : "api") === name;
if (isWanted("api") && version === lastRelease) await recordApi(version, checkout, runs, values.group);
if (isWanted("project") && releasesWithProject.includes(version)) storeProject(version, checkout);
const stopServing = await serveChecked();
for (const name of setsOf(version)) {
  if (!isWanted(name)) continue;
  if (!values.stored) await storeSet(version, checkout, name);
  await recordSet(version, checkout, runs, name);
}
await stopServing();
