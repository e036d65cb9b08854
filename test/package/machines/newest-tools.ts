/**
 * A user who starts today: installs the newest tools, and follows the guide for an existing Worker with the packed package.
 * Each tool gets the compatibility date of its own runtime. A warning of a tool is a failure. The result depends on the npm
 * registry, so no release waits for it.
 *
 *   npm run suite -- newest
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { delimiter, dirname, join } from "node:path";
import { run, userEnvironment, whileServing } from "../../../scripts/package/new-project.ts";
import { pack } from "../../../scripts/package/pack.ts";
import { templates } from "../../../scripts/package/templates.ts";
import type { Files } from "../../../src/cli/init/project.ts";
import { Synod } from "../../../src/client/index.ts";
import { blocksOf } from "../../e2e/support/manual-page.ts";
import { devArguments, entriesFor, findInGuide, flagsFor } from "../../support/worker-guide.ts";
import { doMainJobs } from "./main-jobs.ts";
import { makeScratch } from "./scratch.ts";

const scratch = makeScratch("newest");
/** This project has the newest Node and cf, which a user installs outside of the app. */
const system = join(scratch, "system");
const user = userEnvironment(scratch);
const env = {
  ...user,
  PATH: [join(system, "node_modules/.bin"), user["PATH"]].join(delimiter),
  // A cached list of versions would hide the newest ones.
  npm_config_prefer_offline: "false",
  // npm's warnings about other packages say nothing about Synod.
  npm_config_loglevel: "error",
};
const allowScripts = { esbuild: true, node: true, workerd: true };
const mainModule = { "src/index.ts": findInGuide(/```ts\n(\/\/ src\/index\.ts\n[^]*?)```/) };

function write(folder: string, files: Files): void {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
}

function install(project: string, ...packages: readonly string[]): void {
  run(project, env, "npm", "install", ...packages);
  console.log(run(project, env, "npm", "ls"));
}

/** Includes betas, which the tag `latest` leaves out. npm sorts the list by version. */
function findHighestVersion(name: string): string {
  const versions = JSON.parse(run(scratch, env, "npm", "view", name, "versions", "--json")) as readonly string[];
  return `${name}@${versions.at(-1)}`;
}

/** Each tool has its own Miniflare, and so its own runtime. */
function findNewestDate(project: string, tool: string): string {
  const miniflare = createRequire(join(project, "node_modules", tool, "package.json")).resolve("miniflare");
  const { compatibilityDate } = createRequire(miniflare)("workerd") as { readonly compatibilityDate: string };
  console.log(`${tool} gets the date ${compatibilityDate}`);
  return compatibilityDate;
}

function configureFor(project: string, tool: string): void {
  // A Worker's name selects its local data, so each tool begins with an empty store.
  const name = tool.replace("@cloudflare/", "");
  const config = { name, main: "src/index.ts", ...entriesFor(findNewestDate(project, tool)) };
  write(project, { "wrangler.jsonc": JSON.stringify(config) });
}

/** Runs the three main jobs, and the handler of the guide's Worker. */
async function useWorker(project: string, url: string, token?: string): Promise<void> {
  const options = { env: { ...env, SYNOD_URL: `${url}/synod`, SYNOD_TOKEN: token }, encoding: "utf8" } as const;
  const command = join(project, "node_modules/.bin/synod");
  doMainJobs((args, input) => execFileSync(command, args, { ...options, input }));
  const { id } = (await (await fetch(`${url}/mail/ada`, { method: "POST" })).json()) as { readonly id: string };
  const synod = new Synod(`${url}/synod`, { token, timeout: 120 });
  const { state, result } = await synod.job(id, { wait: 60 });
  assert.deepEqual({ state, result }, { state: "done", result: "sent to ada" });
  assert.deepEqual((await synod.status())["warnings"] ?? [], []);
  console.log("the handler works, and Synod misses no flag or class");
}

async function checkWrangler(project: string): Promise<void> {
  configureFor(project, "wrangler");
  write(project, mainModule);
  run(project, env, "npm", "exec", "--no", "--", "tsc");
  run(project, env, "npm", "exec", "--no", "--", "wrangler", "deploy", "--dry-run");
  await whileServing(project, env, async (url) => useWorker(project, url));
}

async function checkVite(project: string): Promise<void> {
  configureFor(project, "@cloudflare/vite-plugin");
  for (const { text } of blocksOf("docs/guides/frameworks.md")) {
    const path = text.split(/\s/)[1];
    if (path === "vite.config.js" || path === ".dev.vars") write(project, { [path]: text });
  }
  await whileServing(project, env, async (url) => useWorker(project, url), ["exec", "--no", "--", "vite", "dev"]);
  run(project, env, "npm", "exec", "--no", "--", "vite", "build");
}

/** The guide's Worker has no tests, so this runs the app of `synod init` with its tests. */
function checkVitest(project: string, starter: Files): void {
  configureFor(project, "@cloudflare/vitest-plugin");
  const sources = Object.entries(starter).filter(([path]) => path.endsWith(".ts"));
  write(project, { ...Object.fromEntries(sources), ".dev.vars": "" });
  run(project, env, "npm", "exec", "--no", "--", "vitest", "run");
  run(project, env, "npm", "exec", "--no", "--", "tsc");
}

async function checkCf(tarball: string): Promise<void> {
  const project = join(scratch, "cf");
  run(scratch, env, "cf", "init", project, "--no-install", "--package-manager", "npm");
  const manifest = JSON.parse(readFileSync(join(project, "package.json"), "utf8")) as object;
  write(project, { "package.json": JSON.stringify({ ...manifest, allowScripts }) });
  // The project asks for the plugin's tag `beta`, which a mirror of the registry may lack.
  install(project, findHighestVersion("@cloudflare/vite-plugin"), "hono@latest", tarball);
  const date = findNewestDate(project, "@cloudflare/vite-plugin");
  const config = findInGuide(/```js\n(\/\/ cloudflare\.config\.ts\n[^]*?)```/)
    .replace(/(?<=compatibilityDate: )".*"/, JSON.stringify(date))
    .replace(/(?<=compatibilityFlags: )\[.*\]/, JSON.stringify(flagsFor(date)));
  const token = randomBytes(32).toString("hex");
  write(project, { ...mainModule, "cloudflare.config.ts": config, ".dev.vars": `SYNOD_TOKEN=${token}\n` });
  run(project, env, "npm", "run", "typecheck");
  await whileServing(project, env, async (url) => useWorker(project, url, token), ["run", "dev"]);
  run(project, env, "npm", "run", "build");
}

const { tarball } = await pack(scratch);
write(system, { "package.json": JSON.stringify({ allowScripts }) });
install(system, "node@latest", findHighestVersion("cf"));

const app = join(scratch, "app");
const starter = templates().app;
write(app, {
  "package.json": JSON.stringify({ type: "module", scripts: { dev: `wrangler ${devArguments}` }, allowScripts }),
  "tsconfig.json": starter["tsconfig.json"] ?? assert.fail("the starter has no tsconfig.json"),
});
const cloudflareTools = ["wrangler", "@cloudflare/vitest-plugin", "@cloudflare/workers-types"];
// The guide names this version, because later ones do not read wrangler.jsonc.
install(
  app,
  tarball,
  "@cloudflare/vite-plugin@1",
  ...[...cloudflareTools, "hono", "typescript", "vite", "vitest"].map((name) => `${name}@latest`),
);
await checkWrangler(app);
await checkVite(app);
checkVitest(app, starter);
await checkCf(tarball);
