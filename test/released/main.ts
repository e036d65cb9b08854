/**
 * Records the answers and stored data of a released version. Add it to `versions.ts` and write its `commands.json`.
 * Setup: git worktree add --detach ../old v0.1.0 && (cd ../old && npm ci)
 * Usage: npm run released -- --version 0.1.0 --checkout ../old
 * `--runs N` sets the repetitions (5). Values that vary are recorded by type, so use a busy machine to make them vary.
 * `--only NAME` records only `api` or one data set. `--stored` reads the existing data sets.
 */
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import type { Json } from "./json.ts";
import { archiveOf, readArchive, writeArchive } from "./archive.ts";
import { launch } from "./launch.ts";
import { open, start } from "./opened.ts";
import { playAll } from "./play.ts";
import { recordingOf, writeRecording } from "./recording.ts";
import { readSet, serveChecked, setNames, setOf } from "./stored-sets.ts";
import type { SetName } from "./stored-sets.ts";
import { folderOf } from "./versions.ts";

async function recordApi(version: string, checkout: string, runs: number): Promise<void> {
  const all: ReadonlyMap<string, Json>[] = [];
  for (let run = 1; run <= runs; run += 1) {
    const directory = mkdtempSync(join(tmpdir(), "synod-released-"));
    const synod = await launch(checkout, join(directory, "data"));
    try {
      all.push(await playAll(synod.url));
    } finally {
      await synod.stop();
      rmSync(directory, { recursive: true, force: true });
    }
    console.log(`run ${run} of ${runs}: ${all.at(-1)?.size} answers`);
  }
  writeRecording(version, "api", recordingOf(all));
}

async function storeSet(version: string, checkout: string, name: SetName): Promise<void> {
  const { shape, write } = setOf(name);
  const directory = mkdtempSync(join(tmpdir(), "synod-released-"));
  const dataDir = join(directory, "data");
  const running = await start(checkout, shape, dataDir);
  const notes = await write(running);
  await running.stop();
  const archive = archiveOf(dataDir, Date.now(), notes);
  rmSync(directory, { recursive: true, force: true });
  writeArchive(version, name, archive);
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

const { values } = parseArgs({
  options: {
    version: { type: "string" },
    checkout: { type: "string" },
    runs: { type: "string", default: "5" },
    only: { type: "string" },
    stored: { type: "boolean", default: false },
  },
});
const { version, checkout } = values;
if (version === undefined || checkout === undefined) throw new Error("--version and --checkout are needed");
mkdirSync(folderOf(version), { recursive: true });
const runs = Number(values.runs);
const isWanted = (name: string): boolean => (values.only ?? name) === name;
if (isWanted("api")) await recordApi(version, resolve(checkout), runs);
const stopServing = await serveChecked();
for (const name of setNames) {
  if (!isWanted(name)) continue;
  if (!values.stored) await storeSet(version, resolve(checkout), name);
  await recordSet(version, resolve(checkout), runs, name);
}
await stopServing();
