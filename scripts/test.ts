/**
 * `npm test` and, with `--long`, `npm run test:long`. Runs the tests that compute beside those that mostly wait. Each
 * half has a Vitest of its own, because Vitest keeps a worker, with its compiled code, only while the next file belongs
 * to the same project. With other arguments it is `vitest run`.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { constants, setPriority } from "node:os";
import { fileURLToPath } from "node:url";
import { stripVTControlCharacters } from "node:util";
import { keepTemporaryFilesInMemory } from "../test/support/memory-directory.ts";
import { keepFilesInCheckout } from "../test/support/own-files.ts";

const vitest = fileURLToPath(new URL("../node_modules/vitest/vitest.mjs", import.meta.url));

interface Run {
  readonly passed: boolean;
  /** Empty unless the output was held back. */
  readonly output: Buffer;
}

/** @param yields whether these tests leave the processor to others. Their workers inherit the priority. */
async function run(args: readonly string[], output: "inherit" | "pipe", yields = false): Promise<Run> {
  const child = spawn(process.execPath, [vitest, "run", ...args], { stdio: ["ignore", output, output] });
  if (yields && child.pid !== undefined) setPriority(child.pid, constants.priority.PRIORITY_LOW);
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.on(signal, () => child.kill(signal));
  const chunks: Buffer[] = [];
  for (const stream of [child.stdout, child.stderr]) stream?.on("data", (chunk: Buffer) => chunks.push(chunk));
  await once(child, "close");
  return { passed: child.exitCode === 0, output: Buffer.concat(chunks) };
}

const flags = (projects: readonly string[]): readonly string[] => projects.map((one) => `--project=${one}`);

/** Prints one line if the tests pass. Otherwise prints the failures with their logs, and all output of the runtime. */
async function runQuietly(projects: readonly string[]): Promise<boolean> {
  const began = performance.now();
  const reporters = ["--reporter=minimal", "--reporter=./test/support/failure-summary.ts"];
  const { passed, output } = await run([...flags(projects), ...reporters, "--silent=passed-only"], "pipe");
  const count = /^ +Tests +(\d+) passed/m.exec(stripVTControlCharacters(String(output)))?.[1] ?? "all";
  const seconds = Math.round((performance.now() - began) / 1000);
  if (!passed) process.stdout.write(output);
  console.log(`${projects.join(" and ")}: ${passed ? `${count} tests passed` : "FAILED"} in ${seconds} s`);
  return passed;
}

async function runQuick(): Promise<boolean> {
  process.env["SYNOD_TESTS"] = "quick";
  console.log("Running the quick tests, which take a few minutes.");
  const passed = (
    await Promise.all(
      [
        ["runtime", "processes"],
        ["unit", "simulation"],
      ].map(runQuietly),
    )
  ).every(Boolean);
  console.log(passed ? "Passed. `npm run test:long` runs the slow tests." : "FAILED: see above.");
  return passed;
}

/** The recipes install their own packages, and their own Vitest. */
async function runRecipes(): Promise<Run> {
  const child = spawn("npm run suite -- recipes", { shell: true, stdio: ["ignore", "inherit", "inherit"] });
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.on(signal, () => child.kill(signal));
  await once(child, "close");
  return { passed: child.exitCode === 0, output: Buffer.of() };
}

async function runLong(): Promise<boolean> {
  process.env["SYNOD_TESTS"] = "long";
  const parts = new Map([
    ["runtime, unit and processes", run(flags(["runtime", "unit", "processes"]), "inherit")],
    ["recipes", runRecipes()],
  ]);
  // Simulations run in virtual time. They must not delay real processes, whose leases and timeouts do not wait.
  parts.set("simulation", run([...flags(["simulation"]), "--reporter=minimal"], "pipe", true));
  const runs = await Promise.all([...parts].map(async ([name, part]) => ({ name, ...(await part) })));
  for (const { output } of runs) process.stdout.write(output);
  console.log(runs.map(({ name, passed }) => `${name}: ${passed ? "passed" : "FAILED"}`).join("; "));
  return runs.every(({ passed }) => passed);
}

// A reader that ends early, as in `npm test | head -1`, must not change the result.
process.stdout.on("error", (error: NodeJS.ErrnoException) => {
  if (error.code !== "EPIPE") throw error;
});

keepTemporaryFilesInMemory();
keepFilesInCheckout();

const args = process.argv.slice(2).filter((one) => one !== "--long");
const runSuite = process.argv.includes("--long") ? runLong : runQuick;
const passed = args.length === 0 ? await runSuite() : (await run(args, "inherit")).passed;
process.exitCode = passed ? 0 : 1;
