/**
 * `npm run suite -- installed`: installs the packed package outside the repository, and runs every verb of the command, the
 * library's examples and a recovery. It fails if no scenario uses a verb or an example.
 * Needs the npm registry. `--only TEXT` runs the scenarios whose name contains the text.
 * `--tarball FILE` tests that package instead.
 */
import { dirname, resolve } from "node:path";
import { parseArgs } from "node:util";
import { pack } from "../../../scripts/package/pack.ts";
import type { Command } from "../../../src/cli/command.ts";
import { loadCommands } from "../../../src/cli/commands.ts";
import { makeScratch } from "../machines/scratch.ts";
import { checkSignals } from "../machines/signals.ts";
import { bridges } from "./bridges.ts";
import { endings } from "./endings.ts";
import { copyExamples, examples } from "./examples.ts";
import { install, withServer, type Shell } from "./installation.ts";
import { recovery } from "./recovery.ts";
import { verbs } from "./verbs.ts";

const commands = await loadCommands();

/** Some scenarios mostly wait. */
const atOnce = 3;

/** Such as `synod kv get`. A command whose first argument may also be a directory has its verbs only in its usage. */
function formsOf({ name, usage, verbs: declared }: Command): readonly string[] {
  const all = declared ?? usage.flatMap((line) => /^[a-z][a-z|-]*/.exec(line)?.[0].split("|") ?? []);
  return [`synod ${name}`, ...all.map((verb) => `synod ${name} ${verb}`)];
}

const { values } = parseArgs({ options: { only: { type: "string", default: "" }, tarball: { type: "string" } } });

/** The project's folder is not on the `PATH` here, until the manual's line puts it there. */
const signals = async ({ directory, env }: Shell): Promise<void> =>
  checkSignals(directory, dirname(directory), { SYNOD_WORKERD: env["SYNOD_WORKERD"] });

const inOwnNamespace = { ...endings, ...verbs, ...bridges };
const scenarios = Object.entries({ recovery, signals, ...inOwnNamespace, ...examples }).filter(([name]) =>
  name.includes(values.only),
);
if (scenarios.length === 0) throw new RangeError(`no scenario has "${values.only}" in its name`);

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
  const required = [...commands.flatMap(formsOf), ...copyExamples(project).map((file) => `node ${file}`)];
  // The issuer of JWTs and the targets of pushes listen on this machine.
  await withServer(project, "--checks private", async (shell) => {
    await Promise.all(Array.from({ length: atOnce }, async () => work(shell)));
  });
  const unused = required.filter((form) => !project.history.some((line) => `${line} `.startsWith(`${form} `)));
  if (values.only === "" && unused.length > 0) fail(`no scenario has run: ${unused.join(", ")}`);
}

const tarball = resolve(values.tarball ?? (await pack(scratch)).tarball);
await runScenarios(await install(scratch, tarball));
// A scenario that has failed may have left programs running.
process.exit();
