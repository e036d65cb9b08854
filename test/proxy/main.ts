/**
 * `npm run suite -- proxy`: uses the installed package on Node 20 through Debian's nginx, with TLS and an API token. Needs the
 * npm registry. `--only TEXT` runs the scenarios whose name contains the text. `--tarball FILE` tests that package instead.
 */
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { pack } from "../../scripts/package/pack.ts";
import { install, withServer } from "../installed/installation.ts";
import { certificateAuthority } from "../support/certificates.ts";
import { isInstalled } from "../support/missing.ts";
import { nginxProgram, startNginx } from "./nginx.ts";
import { recipePackages, writePrograms } from "./project.ts";
import { waiting, withApiToken, working, type Scenarios, type Setting } from "./scenarios.ts";

type Named = readonly [name: string, scenario: Scenarios[string]];

const { values } = parseArgs({ options: { only: { type: "string", default: "" }, tarball: { type: "string" } } });
const chosen = (scenarios: Scenarios): readonly Named[] =>
  Object.entries(scenarios).filter(([name]) => name.includes(values.only));
if (chosen({ ...waiting, ...working }).length === 0)
  throw new RangeError(`no scenario has "${values.only}" in its name`);
if (!isInstalled(existsSync(nginxProgram), "nginx")) process.exit();

const scratch = mkdtempSync(join(tmpdir(), "synod-proxy-"));
process.setMaxListeners(Infinity);
process.once("exit", () => rmSync(scratch, { recursive: true, force: true, maxRetries: 5 }));
// Without a listener, a signal ends the process without the event "exit".
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.once(signal, () => process.exit(130));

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

const project = await install(scratch, resolve(values.tarball ?? (await pack(scratch)).tarball), recipePackages);
writePrograms(project);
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
  const setting = { shell: await withApiToken(operator), operator, site };

  const background = chosen(waiting).map(async (scenario) => run(scenario, setting));
  for (const scenario of chosen(working)) await run(scenario, setting);
  await Promise.all(background);
});
// A scenario that has failed may have left programs running.
process.exit();
