/**
 * Runs the tests of the release's two templates in workerd, with the current package and the repository's tools.
 * `scripts/check-init.ts` installs the release's whole project, with the tools that it pins.
 */
import { execFile } from "node:child_process";
import { cpSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { resultOf, type Result } from "./result.ts";

const vitest = resolve(import.meta.dirname, "../../../node_modules/vitest/vitest.mjs");

/** @param directory has the current package in its `node_modules`. */
export async function testTemplates(stage: string, directory: string): Promise<readonly Result[]> {
  const results: Result[] = [];
  for (const name of ["worker", "standalone"]) {
    const project = join(directory, name);
    cpSync(join(stage, "examples", name), project, { recursive: true });
    cpSync(join(stage, "examples/worker/vitest.config.ts"), join(project, "vitest.config.ts"));
    writeFileSync(join(project, "package.json"), '{ "type": "module" }');
    // The example's file extends one of the repository. `compile.ts` checks the types.
    writeFileSync(join(project, "tsconfig.json"), "{}");

    const test = async (): Promise<unknown> => promisify(execFile)(process.execPath, [vitest, "run"], { cwd: project });
    results.push(await resultOf(`the tests of examples/${name}`, test));
  }
  return results;
}
