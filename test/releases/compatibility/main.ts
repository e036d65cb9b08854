/**
 * `npm run test:compatibility`: runs the programs of the last release with the current version. The release comes from the
 * git history. Its files first get the edits of `test/releases/recorded/breaks.ts`, and then all of them must work.
 * `--only PART`, also repeated, runs some of the `parts` below. `--unedited` leaves the edits out, to show what a user sees.
 */
import "../../support/runtime-warnings/fail-process.ts";
import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { pack } from "../../../scripts/package/pack.ts";
import { breaks } from "../recorded/breaks.ts";
import { checkoutOf, releasesDirectory } from "../recorded/checkout.ts";
import { lastRelease } from "../recorded/versions.ts";
import { leaveDeveloperSettings } from "../../support/developer-settings.ts";
import { keepTemporaryFilesInMemory } from "../../support/memory-directory.ts";
import { backUpAndRestore } from "./backups.ts";
import { compilePrograms } from "./compile.ts";
import type { Result } from "./result.ts";
import { runTests } from "./run-tests.ts";
import { applyEdit, setStage } from "./stage.ts";
import { testTemplates } from "./templates.ts";
import { runWorkers } from "./workers.ts";

const timeoutMs = 180_000;

/** The release's own tests that run the programs of its manual, and its examples. */
const testFiles = ["manual", "readme", "job-guides", "documentation", "miniflare"].map(
  (name) => `test/processes/${name}.test.ts`,
);

interface Places {
  readonly checkout: string;
  readonly stage: string;
  readonly directory: string;
}

const parts: Readonly<Record<string, (places: Places) => Promise<readonly Result[]>>> = {
  types: async ({ stage }) => compilePrograms(stage),
  templates: async ({ stage, directory }) => testTemplates(stage, directory),
  workers: async ({ checkout, directory }) => runWorkers(checkout, directory, timeoutMs),
  backups: async ({ checkout, directory }) => backUpAndRestore(checkout, directory),
  // Last, because the setup of Vitest leaves the path of a deleted bundle in the environment.
  manual: async ({ stage }) => runTests(stage, testFiles, timeoutMs),
};

const { values } = parseArgs({
  options: {
    only: { type: "string", multiple: true, default: Object.keys(parts) },
    unedited: { type: "boolean", default: false },
  },
});
if (!values.only.every((name) => Object.hasOwn(parts, name)))
  throw new Error(`--only must be one of ${Object.keys(parts).join(", ")}`);

leaveDeveloperSettings();
keepTemporaryFilesInMemory();

const checkout = await checkoutOf(lastRelease);
// A checkout may have to fetch its packages, but no test of a release may fetch one.
process.env["npm_config_offline"] = "true";

const directory = mkdtempSync(join(releasesDirectory, "stages-"));
try {
  const [installed, stage] = [join(directory, "node_modules/synod"), join(directory, lastRelease)];
  cpSync(join((await pack(directory)).source, "dist"), join(installed, "dist"), { recursive: true });
  cpSync(join(import.meta.dirname, "../../../package.json"), join(installed, "package.json"));
  setStage(checkout, installed, stage);
  if (!values.unedited) for (const edit of breaks.flatMap(({ edits = [] }) => edits)) applyEdit(stage, edit);

  let failures = 0;
  for (const [part, run] of Object.entries(parts).filter(([name]) => values.only.includes(name))) {
    const began = performance.now();
    const results = await run({ checkout, stage, directory });
    const failed = results.filter(({ errors }) => errors.length > 0);
    for (const { name, errors } of failed) console.log([`FAILED  ${name}`, ...errors, ""].join("\n"));
    const seconds = ((performance.now() - began) / 1000).toFixed(0);
    console.log(`${part}: ${results.length - failed.length} passed, ${failed.length} failed, ${seconds} s`);
    failures += failed.length;
  }

  if (failures > 0)
    console.log(
      `A program of ${lastRelease} fails. If that is intended, add its edit to test/releases/recorded/breaks.ts.`,
    );
  process.exitCode = failures === 0 ? 0 : 1;
} finally {
  rmSync(directory, { recursive: true, force: true });
}
