/**
 * `npm run suite -- proxy`: uses the installed package through Debian's nginx, with TLS and an API token.
 * Needs the npm registry.
 *
 *   --short         runs only the scenarios of the gate
 *   --faults        runs the long scenarios with faults instead, on Node and Deno
 *   --squid         runs all scenarios of `company.ts` instead, behind Debian's squid and without a network
 *   --only TEXT     runs the scenarios whose name contains the text
 *   --node VERSION  runs the faults on a newer Node, such as `latest`
 *   --tarball FILE  tests that package instead
 */
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { delimiter, dirname, join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { run as runCommand } from "../../../scripts/package/new-project.ts";
import { pack } from "../../../scripts/package/pack.ts";
import { install, withServer, type Shell } from "../installed/installation.ts";
import { makeScratch } from "../machines/scratch.ts";
import platforms from "../platforms/package.json" with { type: "json" };
import { certificateAuthority } from "../../support/certificates.ts";
import { isInstalled } from "../../support/missing.ts";
import { runWithoutNetwork } from "../../support/network-namespace.ts";
import { longFaults, shortFaults } from "./faults.ts";
import { nginxProgram, startNginx } from "./nginx.ts";
import { recipePackages, writePrograms } from "./project.ts";
import { lengthy, waiting, withApiToken, working, type Scenarios, type Setting } from "./scenarios.ts";
import { squidProgram } from "./squid.ts";

type Named = readonly [name: string, scenario: Scenarios[string]];

const { values } = parseArgs({
  options: {
    short: { type: "boolean", default: false },
    faults: { type: "boolean", default: false },
    squid: { type: "boolean", default: false },
    only: { type: "string", default: "" },
    node: { type: "string" },
    tarball: { type: "string" },
  },
});
const chosen = (scenarios: Scenarios): readonly Named[] =>
  Object.entries(scenarios).filter(([name]) => name.includes(values.only));
const [together, inTurn] = values.short
  ? [shortFaults, working]
  : [
      { ...waiting, ...shortFaults },
      { ...working, ...lengthy },
    ];
const groups = values.faults ? longFaults : [together, inTurn];
if (groups.flatMap(chosen).length === 0) throw new RangeError(`no scenario has "${values.only}" in its name`);
if (!isInstalled(existsSync(nginxProgram), "nginx")) process.exit();
if (values.squid && !isInstalled(existsSync(squidProgram), "squid")) process.exit();

const scratch = makeScratch("proxy");
process.setMaxListeners(Infinity);

async function run([name, scenario]: Named, setting: Setting): Promise<void> {
  const startedAt = Date.now();
  try {
    await scenario(setting);
    console.log(`ok      ${name}: ${Math.round((Date.now() - startedAt) / 1000)} s`);
  } catch (error) {
    console.log(`FAILED  ${name}: ${error instanceof Error ? error.message : String(error)}`);
    process.exitCode = 1;
  }
}

/** Installs the runtimes of the faults in a folder of their own. @returns a PATH that finds them first. */
function pathWithRuntimes({ env }: Shell): string {
  const folder = join(scratch, "runtimes");
  mkdirSync(folder);
  writeFileSync(join(folder, "package.json"), JSON.stringify({ allowScripts: { deno: true, node: true } }));

  if (values.faults) runCommand(folder, env, "npm", "install", `deno@${platforms.devDependencies.deno}`);
  if (values.node !== undefined) runCommand(folder, env, "npm", "install", "--prefer-online", `node@${values.node}`);
  return [join(folder, "node_modules/.bin"), dirname(process.execPath), env["PATH"]].join(delimiter);
}

const project = await install(scratch, resolve(values.tarball ?? (await pack(scratch)).tarball), recipePackages);
writePrograms(project);
if (values.squid)
  process.exit(runWithoutNetwork(join(import.meta.dirname, "company.ts"), [project.directory], project.env));

const PATH = pathWithRuntimes(project);
await withServer(project, "", async (direct) => {
  const authority = certificateAuthority(scratch);
  const site = { directory: scratch, certificate: authority.issue(), upstream: direct.env["SYNOD_URL"] ?? "" };
  await using nginx = await startNginx(site);
  const operator = direct.with({
    SYNOD_URL: nginx.url,
    NODE_EXTRA_CA_CERTS: authority.certFile,
    SSL_CERT_FILE: authority.certFile,
    CURL_CA_BUNDLE: authority.certFile,
    no_proxy: "*",
  });
  const current = operator.with({ PATH, DENO_CERT: authority.certFile, DENO_DIR: scratch, DENO_NO_UPDATE_CHECK: "1" });
  const setting = { shell: await withApiToken(operator), operator, current, site };
  console.log(`The faults run on Node ${await current.run("node --version")}.`);

  const runTogether = async (scenarios: Scenarios): Promise<unknown> =>
    Promise.all(chosen(scenarios).map(async (scenario) => run(scenario, setting)));
  if (values.faults) {
    for (const group of longFaults) await runTogether(group);
    return;
  }

  const background = runTogether(together);
  for (const scenario of chosen(inTurn)) await run(scenario, setting);
  await background;
});
// A scenario that has failed may have left programs running.
process.exit();
