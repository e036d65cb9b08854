/**
 * A new user's first steps in this clone: `npm ci`, `npm start`, the three main jobs with the command, and the test kit.
 * GitHub runs it on macOS and Windows, and the gate on Linux. So it needs only Node: no package, and no POSIX shell.
 *
 *   node test/package/machines/first-steps.ts [--skip-install]
 */
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { delimiter, join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { until, userEnvironment } from "../../../scripts/package/new-project.ts";
import { doMainJobs } from "./main-jobs.ts";
import { makeScratch } from "./scratch.ts";
import { checkSignals } from "./signals.ts";
import { checkTestKit } from "./test-kit.ts";

const { values } = parseArgs({ options: { "skip-install": { type: "boolean", default: false } } });
const isWindows = process.platform === "win32";
const cwd = resolve(import.meta.dirname, "../../..");
const scratch = makeScratch("first-steps");
const env = userEnvironment(scratch);

/** On Windows, `npm` and `synod` are batch files, which only cmd.exe can start. */
const commandOf = (file: string, ...args: string[]): [string, string[]] =>
  isWindows ? ["cmd.exe", ["/d", "/c", file, ...args]] : [file, args];

function runCommandsAt(url: string): void {
  const path = [join(cwd, "node_modules", ".bin"), env["PATH"]].join(delimiter);
  const options = { cwd, env: { ...env, PATH: path, SYNOD_URL: url }, encoding: "utf8" } as const;
  doMainJobs((args, input) => execFileSync(...commandOf("synod", ...args), { ...options, input }));
}

/** Runs `npm start` during `work`, and checks that the server ends with npm. */
async function whileStarted(work: (url: string) => void): Promise<void> {
  const flags = ["--port", "0", "--json", "--data", join(scratch, "data")];
  const npm = spawn(...commandOf("npm", "start", "--", ...flags), { cwd, env, stdio: ["ignore", "pipe", "inherit"] });
  const exited = once(npm, "exit");
  let printed = "";
  npm.stdout.on("data", (bytes: Buffer) => (printed += String(bytes)));
  const url = await until("npm start", async () => {
    assert.equal(npm.exitCode, null, `npm start has ended:\n${printed}`);
    return /"url":"(.+?)"/.exec(printed)?.[1];
  });
  try {
    work(url);
  } finally {
    // Windows has no SIGTERM.
    if (isWindows) execFileSync("taskkill", ["/pid", String(npm.pid), "/t", "/f"]);
    else npm.kill("SIGTERM");
    await exited;
  }
  await until("the end of the server", async () => (await fetch(url).catch(() => null)) === null);
}

if (!values["skip-install"]) execFileSync(...commandOf("npm", "ci"), { cwd, env, stdio: "inherit" });
await whileStarted(runCommandsAt);
await checkTestKit({ evaluate: ["node", "--input-type=module", "--eval"], cwd, env, scratch });
if (!isWindows) {
  await checkSignals(cwd, scratch, {});
  console.log("SIGTERM ends npm start, synod start and synod lock");
}
