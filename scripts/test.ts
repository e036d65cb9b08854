/**
 * `npm test`. Without arguments, it runs the quick folders: the tests that compute beside those that mostly wait. Each
 * half has a Vitest of its own, because Vitest keeps a worker, with its compiled code, only while the next file belongs
 * to the same project. With arguments, it is `vitest run`, and `--slow` selects the files `*.slow.test.ts`.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { stripVTControlCharacters } from "node:util";
import { keepTemporaryFilesInMemory } from "../test/support/memory-directory.ts";
import { keepFilesInCheckout } from "../test/support/own-files.ts";
import { quickHalves, vitestArguments } from "../test/support/selection.ts";

const vitest = fileURLToPath(new URL("../node_modules/vitest/vitest.mjs", import.meta.url));

interface Run {
  readonly passed: boolean;
  /** Empty unless the output was held back. */
  readonly output: Buffer;
}

async function run(args: readonly string[], output: "inherit" | "pipe"): Promise<Run> {
  const child = spawn(process.execPath, [vitest, "run", ...vitestArguments(args)], {
    stdio: ["ignore", output, output],
  });
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.on(signal, () => child.kill(signal));
  const chunks: Buffer[] = [];
  for (const stream of [child.stdout, child.stderr]) stream?.on("data", (chunk: Buffer) => chunks.push(chunk));
  await once(child, "close");
  return { passed: child.exitCode === 0, output: Buffer.concat(chunks) };
}

/** Prints one line if the tests pass. Otherwise prints the failures with their logs, and all output of the runtime. */
async function runQuietly(folders: readonly string[]): Promise<boolean> {
  const began = performance.now();
  const reporters = ["--reporter=minimal", "--reporter=./test/support/failure-summary.ts"];
  const { passed, output } = await run([...folders, ...reporters, "--silent=passed-only"], "pipe");
  const count = /^ +Tests +(\d+) passed/m.exec(stripVTControlCharacters(String(output)))?.[1] ?? "all";
  const seconds = Math.round((performance.now() - began) / 1000);
  if (!passed) process.stdout.write(output);
  console.log(`${folders.join(" and ")}: ${passed ? `${count} tests passed` : "FAILED"} in ${seconds} s`);
  return passed;
}

async function runQuick(): Promise<boolean> {
  console.log("Running the quick tests, which take a few minutes.");
  const passed = (await Promise.all(quickHalves.map(runQuietly))).every(Boolean);
  console.log(passed ? "Passed. test/README.md says how to run the other tests." : "FAILED: see above.");
  return passed;
}

// A reader that ends early, as in `npm test | head -1`, must not change the result.
process.stdout.on("error", (error: NodeJS.ErrnoException) => {
  if (error.code !== "EPIPE") throw error;
});

keepTemporaryFilesInMemory();
keepFilesInCheckout();

const args = process.argv.slice(2);
const passed = args.length === 0 ? await runQuick() : (await run(args, "inherit")).passed;
process.exitCode = passed ? 0 : 1;
