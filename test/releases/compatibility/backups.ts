/**
 * The command of the last release backs up, verifies and restores a current server that holds every kind of data. The kinds
 * come from the source, so the check fails until a new kind is written too.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { lineSchema, type Line } from "../../../src/backup/lines.ts";
import { finishedManifest, pagesOf } from "../../../src/backup/read.ts";
import { openDirectory } from "../../../src/cli/backup/directory.ts";
import { spaceOf } from "../../../src/store/shared/key-space.ts";
import { byteString } from "../../../src/support/bytes.ts";
import { Client } from "../recorded/client.ts";
import { start, type Running } from "../recorded/opened.ts";
import { ordersRule } from "../recorded/requests/tokens.ts";
import { writeApp } from "../recorded/stored-app.ts";
import { writeCleanUps } from "../recorded/stored-clean-ups.ts";
import { writeExpiring } from "../recorded/stored-expiring.ts";
import { writeJobs } from "../recorded/stored-jobs.ts";
import { writeKept } from "../recorded/stored-kept.ts";
import { checkedPort, writeKinds } from "../recorded/stored-kinds.ts";
import { writeSettings, writeTokens } from "../recorded/stored-operating.ts";
import { serveChecked } from "../recorded/stored-sets.ts";
import { writeUndo } from "../recorded/stored-undo.ts";
import { resultOf, type Result } from "./result.ts";

const root = resolve(import.meta.dirname, "../../..");

async function writeEverything({ urls: [url = ""], connect }: Running): Promise<void> {
  const at = (namespace: string): Client => new Client(url, `/ns/${namespace}`, false);
  const synod = await connect("default");
  await using _checked = { [Symbol.asyncDispose]: await serveChecked() };
  await writeApp(at("default"), synod);
  await writeExpiring(at("default"), synod);
  await writeKept(at("kept"));
  await writeUndo(at("undo"));
  await writeCleanUps(at("clean-ups"));
  await writeKinds(at("kinds"));
  await writeJobs(at("jobs"), { every: 1, job: { queue: "reports" } });
  await writeSettings(at("jobs"));
  const system = new Client(url, "", false);
  await writeTokens(system);
  const trust = { issuer: `https://127.0.0.1:${checkedPort}`, audience: "synod", claims: { sub: "ci" } };
  await system.send("trust", "POST /tokens", { name: "trusting", rules: [ordersRule], trust });
}

/** Each field of each type of line, such as `lease.expires`, and each key space. */
const allKinds = (): ReadonlySet<string> =>
  new Set([
    ...lineSchema.options.flatMap(({ entries }) =>
      Object.keys(entries).map((name) => `${entries.type.literal}.${name}`),
    ),
    ...Array.from({ length: 2 ** 16 }, (_, at) => spaceOf(byteString(Uint8Array.of(at >> 8, at))).space),
  ]);

const kindsOf = (line: Line): readonly string[] => [
  ...Object.keys(line).map((name) => `${line.type}.${name}`),
  ...("space" in line ? [line.space] : []),
];

/** The kinds that the check lacks, by reason. */
const unwritten = {
  "no line names these key spaces": ["user", "jobs", "system", "other"],
  "binary keys and values have the same fields in a `key`": [
    "record.keyEncoding",
    "record.encoding",
    "job-row.keyEncoding",
  ],
  "this lasts only while Synod deletes the keys of a lease": ["lease.ended"],
  "a kept key needs over 10,000 done jobs": ["job-row.semantics"],
  "only `synod recover` saves votes": ["decision.ballot"],
};

/** Backs up with the current command. @returns the lines, each with its namespace. */
async function linesOf({ synod }: Running, directory: string): Promise<readonly (Line & { readonly in: string })[]> {
  await synod("backup", directory, "--all");
  const archive = await openDirectory(directory);
  const found = [];
  for (const namespace of await archive.namespaces()) {
    const place = { namespace, name: (await archive.names(namespace))[0] ?? "" };
    for await (const { lines } of pagesOf(archive, place, await finishedManifest(archive, place)))
      found.push(...lines.map((text) => ({ ...(JSON.parse(text) as Line), in: namespace })));
  }
  return found;
}

/** @returns what a restore must bring back of the line, or null. The rest expires soon, or a restore changes it. */
function lastingPartOf(line: Line): string | null {
  if (line.type === "outcome") return line.fingerprint === undefined ? null : JSON.stringify({ ...line, deadline: 0 });
  if (line.type === "session") return JSON.stringify({ ...line, expires: 0 });
  if (line.type === "lease" && (line.ttlMs < 3_600_000 || /^(lock|election)\//.test(line.id))) return null;
  const changed = ["locks", "elections", "system-backup", "system-namespace"];
  return line.type === "record" && changed.includes(line.space) ? null : JSON.stringify(line);
}

async function startCurrent(dataDir: string): Promise<Running & AsyncDisposable> {
  const running = await start(root, "plans", dataDir);
  return { ...running, [Symbol.asyncDispose]: running.stop };
}

/** @throws unless the server has all that lasts of the lines. @param directory for a backup of the server. */
async function expectLines(server: Running, lines: readonly Line[], directory: string): Promise<void> {
  const restored = new Set((await linesOf(server, directory)).map(lastingPartOf));
  const lost = lines.map(lastingPartOf).filter((line) => line !== null && !restored.has(line));
  assert.deepEqual(lost, []);
}

/** @param directory for the data and the backups. */
export async function backUpAndRestore(checkout: string, directory: string): Promise<readonly Result[]> {
  const at = (name: string): string => join(directory, name);
  const releasedCommand = async ({ urls: [url = ""] }: Running, ...args: readonly string[]): Promise<unknown> =>
    promisify(execFile)(process.execPath, [join(checkout, "src/cli/main.ts"), ...args, "--url", url]);

  await using source = await startCurrent(at("source"));
  await writeEverything(source);
  // The system namespace records this first backup.
  await source.synod("backup", at("first"), "--namespace", "kinds");

  const saved = await linesOf(source, at("saved"));
  const complete = await resultOf("the server has each kind of data", async () => {
    const seen = new Set([...saved.flatMap(kindsOf), ...Object.values(unwritten).flat()]);
    const missing = [...allKinds()].filter((kind) => !seen.has(kind));
    assert.ok(missing.length === 0, `writeEverything does not write ${missing.join(", ")}`);
  });

  const restored = await resultOf("its command restores what it has saved", async () => {
    await releasedCommand(source, "backup", at("released"), "--all");
    await releasedCommand(source, "backup", "verify", at("released"));
    await using target = await startCurrent(at("target"));
    await releasedCommand(target, "restore", at("released"), "--all", "--jobs", "run");
    await expectLines(target, saved, at("restored"));
  });
  return [complete, restored];
}
