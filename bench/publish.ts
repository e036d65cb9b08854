/**
 * `npm run bench -- publish`: runs each benchmark whose figures the manual shows, and writes its tables and charts. The result
 * of each part is saved, so a second call continues an interrupted run.
 */
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { cpus } from "node:os";
import { isDeepStrictEqual } from "node:util";
import { readChoice, readFlags, readList } from "../src/cli/flags.ts";
import { CommandError, explain } from "../src/program/errors.ts";
import { machine, print } from "../test/support/measuring/report.ts";
import { pause } from "../test/support/processes/gateway.ts";
import { filesOf, filesOfPart, filesOfReadme, outageRounds, type Conditions, type Part } from "./publish/pages.ts";
import { installedEtcd } from "./servers/etcd.ts";
import { progress, timed, whole, type Report } from "./run.ts";

/** Those that need other programs come first, so that a missing one is noticed early. */
const parts = [
  "library",
  "writes",
  "http",
  "lookups",
  "calls",
  "jobs",
  "outage",
  "cold",
  "capacity",
  "clock",
  "bursts",
  "overload",
  "latency",
  "start",
  "growth",
  "limits",
  "backup",
  "fleet",
  "doctor",
];
/** These flags keep the whole run at little more than an hour. */
const fullFlags: Readonly<Record<string, readonly string[]>> = {
  outage: ["--rounds", String(outageRounds), "--seconds", "4"],
  overload: ["--calls", "proposals"],
  growth: ["--keys", "250000"],
  backup: ["--keys", "250000"],
  fleet: ["--instances", "1000", "--minutes", "1"],
};
/** These parts run only in virtual time, so other programs cannot change their figures. */
const virtualParts = new Set(["cold", "capacity", "clock", "fleet"]);
/** A commit that changes none of these leaves the saved results valid. */
const measuredPaths = ["src", "workers", "bench", "scripts", "test/support", "package-lock.json"];
const directory = ".cache/bench";

const help = `Usage: npm run bench -- publish [flags]

Runs the benchmarks of the manual, and rewrites its tables and charts. That takes about an hour on an idle machine.
Needs the npm registry, and: apt-get install etcd-server etcd-client haproxy wrk redis-server golang-go golang-etcd-server-dev
etcd must be 3.5 or newer.

A part whose result is in ${directory}, from the same code and machine, does not run again.

  --only A,B   run these parts, even if they have a result: ${parts.join(", ")}
  --alone A    run one part, and write only its tables, with a note on this run. The chart of rates stays
  --readme     measure nothing, and renew the table of the README from the tables of the manual
  --quick      a short run that only shows whether the parts work. It changes no page and no saved result`;

const git = (...args: readonly string[]): string =>
  execFileSync("git", [...args, "--", ...measuredPaths], { encoding: "utf8" }).trimEnd();

function conditionsNow(): Conditions {
  const changed = git("status", "--porcelain");
  if (changed !== "") throw new CommandError(`the figures name a commit, so commit these changes first:\n${changed}`);
  return { commit: git("log", "-1", "--format=%H").slice(0, 8), machine: machine() };
}

/** Debian 12 has etcd 3.4. It is several times slower than 3.5 with random keys, so it would flatter Synod. */
function refuseOldEtcd(): void {
  const etcd = installedEtcd();
  if (!/^etcd 3\.[0-4]\./.test(etcd)) return;
  throw new CommandError(
    `${etcd} is too old for published figures. Unpack etcd-server of Debian's suite unstable with dpkg -x, and put it first on the PATH`,
  );
}

/** Whether other programs use more than a fifth of the processor. */
async function isBusy(): Promise<boolean> {
  const idleMs = (): number => cpus().reduce((sum, { times }) => sum + times.idle, 0);
  const before = idleMs();
  const ms = await timed(async () => pause(3_000));
  return idleMs() - before < 0.8 * ms * cpus().length;
}

function savedPart(name: string, conditions: Conditions): Part | null {
  const file = `${directory}/${name}.json`;
  const saved = existsSync(file) ? (JSON.parse(readFileSync(file, "utf8")) as Part) : null;
  return isDeepStrictEqual(saved?.conditions, conditions) ? saved : null;
}

const succeeds = (...args: readonly string[]): boolean =>
  spawnSync(process.execPath, ["bench/main.ts", ...args], { stdio: "inherit" }).status === 0;

function tryParts(names: readonly string[]): void {
  const failed = names.filter((name) => !succeeds(name, "--quick"));
  if (failed.length > 0) throw new CommandError(`these parts have failed: ${failed.join(", ")}`);
}

/** Saves nothing if the benchmark fails. */
async function runPart(name: string, conditions: Conditions): Promise<void> {
  const [file, reportFile] = [`${directory}/${name}.json`, `${directory}/running.json`];
  if (!virtualParts.has(name)) refuseOldEtcd();
  const wasBusy = !virtualParts.has(name) && (await isBusy());
  if (wasBusy) progress(`${name} runs on a busy machine, and the pages will say so`);
  const flags = fullFlags[name] ?? [];
  rmSync(file, { force: true });
  const began = performance.now();
  if (!succeeds(name, ...flags, "--json", reportFile)) return print(`${name} has FAILED.\n`);
  print(`${name} took ${whole((performance.now() - began) / 1_000)} s.\n`);
  if (!isDeepStrictEqual(conditionsNow(), conditions)) throw new CommandError(`the code has changed while ${name} ran`);
  const report = JSON.parse(readFileSync(reportFile, "utf8")) as Report;
  writeFileSync(file, JSON.stringify({ conditions, wasBusy, report } satisfies Part));
}

async function publish(): Promise<void> {
  const given = readFlags(["only", "alone"], process.argv.slice(2), 0, ["quick", "readme"]);
  if (given.help) return print(help);
  if (given.switches.has("readme")) return writeAll(filesOfReadme(readPage));
  const only = readList("--only", given.values.only)?.flatMap((name) => readChoice("--only", name, parts) ?? []);
  const alone = readChoice("--alone", given.values.alone, parts);
  if (given.switches.has("quick")) return tryParts(alone === undefined ? (only ?? parts) : [alone]);
  const conditions = conditionsNow();
  const missing = (): readonly string[] => parts.filter((name) => savedPart(name, conditions) === null);
  mkdirSync(directory, { recursive: true });
  if (alone !== undefined) return publishAlone(alone, conditions);
  for (const name of only ?? missing()) await runPart(name, conditions);
  if (missing().length > 0)
    throw new CommandError(
      `no page was changed, because these parts have no result: ${missing().join(", ")}. To run them, repeat the command without --only`,
    );
  const results = parts.flatMap((name) => savedPart(name, conditions) ?? []);
  writeAll(filesOf(conditions, results, readPage));
}

async function publishAlone(name: string, conditions: Conditions): Promise<void> {
  await runPart(name, conditions);
  const part = savedPart(name, conditions);
  if (part === null) throw new CommandError(`no page was changed, because ${name} has no result`);
  writeAll(filesOfPart(name, part, readPage));
}

const readPage = (path: string): string => readFileSync(path, "utf8");

function writeAll(files: ReadonlyMap<string, string>): void {
  for (const [path, text] of files) {
    writeFileSync(path, text);
    print(`wrote ${path}`);
  }
}

await publish().catch(explain);
