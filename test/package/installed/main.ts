/**
 * `npm run suite -- installed`: installs the packed package outside the repository, and runs every verb of the command, the
 * library's examples and a recovery. It fails if no scenario uses a verb or an example.
 * Needs the npm registry.
 *
 *   --short         runs only the scenarios of the gate
 *   --only TEXT     runs the scenarios whose name contains the text
 *   --tarball FILE  tests that package instead
 */
import assert from "node:assert/strict";
import { dirname, resolve } from "node:path";
import { parseArgs } from "node:util";
import { pack } from "../../../scripts/package/pack.ts";
import type { Command } from "../../../src/cli/command.ts";
import { loadCommands } from "../../../src/cli/commands.ts";
import { keepTemporaryFilesInMemory } from "../../support/memory-directory.ts";
import { makeScratch } from "../machines/scratch.ts";
import { checkSignals } from "../machines/signals.ts";
import { bridges } from "./bridges.ts";
import { endings } from "./endings.ts";
import { copyExamples, examples } from "./examples.ts";
import { install, withServer, type Scenarios, type Shell } from "./installation.ts";
import { recovery } from "./recovery.ts";
import { verbs } from "./verbs.ts";

/** Some scenarios mostly wait. */
const atOnce = 3;

/** Such as `synod kv get`. A command whose first argument may also be a directory has its verbs only in its usage. */
function formsOf({ name, usage, verbs: declared }: Command): readonly string[] {
  const named = declared ?? usage.flatMap((line) => /^[a-z][a-z|-]*/.exec(line)?.[0].split("|") ?? []);
  return [`synod ${name}`, ...named.map((verb) => `synod ${name} ${verb}`)];
}

const { values } = parseArgs({
  options: {
    short: { type: "boolean", default: false },
    only: { type: "string", default: "" },
    tarball: { type: "string" },
  },
});

/** The project's folder is not on the `PATH` here, until the manual's line puts it there. */
const signals = async ({ directory, env }: Shell): Promise<void> =>
  checkSignals(directory, dirname(directory), { SYNOD_WORKERD: env["SYNOD_WORKERD"] });

const inOwnNamespace = { ...endings, ...verbs, ...bridges };
const all: Scenarios = { recovery, signals, ...inOwnNamespace, ...examples };

/** What guards stored data and permissions, and what loads the other files of the package. `test/e2e` has the other verbs. */
const shortRun = ["recovery", "lost-contact", "keys", "copies", "tokens", "etcd", "rest of the library"];

const scenarios = (values.short ? shortRun : Object.keys(all))
  .filter((name) => name.includes(values.only))
  .map((name) => [name, all[name] ?? assert.fail(`there is no scenario "${name}"`)] as const);
if (scenarios.length === 0) throw new RangeError(`no scenario has "${values.only}" in its name`);

keepTemporaryFilesInMemory();
const scratch = makeScratch("installed");
process.setMaxListeners(Infinity);

function fail(message: string): void {
  console.log(`FAILED  ${message}`);
  process.exitCode = 1;
}

async function runScenarios(project: Shell): Promise<void> {
  const left = [...scenarios];
  const work = async (shell: Shell): Promise<void> => {
    for (let next = left.shift(); next !== undefined; next = left.shift()) {
      const [name, scenario] = next;
      const startedAt = Date.now();
      await scenario(name in inOwnNamespace ? shell.with({ SYNOD_NAMESPACE: name }) : shell).then(
        () => console.log(`ok      ${name}: ${Math.round((Date.now() - startedAt) / 1000)} s`),
        (error: unknown) => fail(`${name}: ${error instanceof Error ? error.message : String(error)}`),
      );
    }
  };
  const programs = copyExamples(project);
  // The issuer of JWTs and the targets of pushes listen on this machine.
  await withServer(project, "--checks private", async (shell) => {
    await Promise.all(Array.from({ length: atOnce }, async () => work(shell)));
  });
  if (scenarios.length < Object.keys(all).length) return;

  const required = [...(await loadCommands()).flatMap(formsOf), ...programs.map((file) => `node ${file}`)];
  const unused = required.filter((form) => !project.history.some((line) => `${line} `.startsWith(`${form} `)));
  if (unused.length > 0)
    fail(`no scenario has run: ${unused.join(", ")}. Use each in test/package/installed/verbs.ts or examples.ts`);
}

const tarball = resolve(values.tarball ?? (await pack(scratch)).tarball);
await runScenarios(await install(scratch, tarball));
// A scenario that has failed may have left programs running.
process.exit();
