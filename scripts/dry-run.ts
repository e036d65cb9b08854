/**
 * Builds the deployment, and the example of a user's Worker, like `wrangler deploy`, without uploading them. Warnings
 * count as failures, because wrangler only warns about a misspelt binding and then deploys without it.
 * Each build gets its root token by the steps of the manual's page on deploying. Arguments name other folders to build
 * instead. Their bundles have no limit of size, and need not qualify for startup snapshots.
 */
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempDisposableSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, parse } from "node:path";
import { fileURLToPath } from "node:url";
import { snapshotFault } from "./package/startup-snapshot.ts";

const root = fileURLToPath(new URL("..", import.meta.url));

/**
 * Each new isolate loads the whole bundle before its first request, and each 100 kB add about 6 ms of processor time to
 * that load. Before you raise a limit, look for code to leave out, and measure the load with `npm run bench -- start`.
 */
const standaloneMaxKB = 3_950;
const appMaxKB = 4_550;

const given = process.argv.slice(2);
for (const folder of given) build(folder, Infinity);
if (given.length === 0) {
  build(root, standaloneMaxKB);
  // The example's own tsconfig maps `synod` to the sources. Users get the package's module.
  build(join(root, "examples/worker"), appMaxKB, ["--tsconfig", join(root, "tsconfig.base.json")]);
}

/** Runs the page's steps before the upload, repeatedly. @returns the path of the secrets file, and the token in it. */
function writeSecrets(directory: string): { readonly file: string; readonly token: string } {
  const page = readFileSync(join(root, "docs/operating/deploying.md"), "utf8");
  const [, steps, name] = /^npx wrangler login\n([^`]*?)^npx wrangler deploy --secrets-file (\S+)$/m.exec(page) ?? [];
  assert.ok(steps !== undefined && name !== undefined, "the page on deploying has no steps with --secrets-file");
  const file = join(directory, name);
  const runSteps = (): string => {
    execFileSync("sh", ["-ec", steps], { cwd: directory });
    return (JSON.parse(readFileSync(file, "utf8")) as { readonly SYNOD_TOKEN: string }).SYNOD_TOKEN;
  };
  const token = runSteps();
  assert.match(token, /^[0-9a-f]{64}$/);
  assert.equal(runSteps(), token, "repeating the steps has replaced the token");
  writeFileSync(join(directory, "token"), `${token}\r\n\n`);
  assert.equal(runSteps(), token, "an editor's line ends have changed the token");
  return { file, token };
}

function checkSize(output: string, maxKB: number): void {
  const modules = readdirSync(output).filter((name) => name.endsWith(".js"));
  assert.ok(modules.length > 0, "wrangler has written no bundle");
  const kB = Math.ceil(modules.reduce((sum, name) => sum + statSync(join(output, name)).size, 0) / 1_000);

  process.stdout.write(`The bundle has ${kB} kB${Number.isFinite(maxKB) ? `, and its limit is ${maxKB} kB` : ""}.\n`);
  if (kB <= maxKB) return;
  process.stderr.write(
    "The bundle is too large: each new isolate must load it. See the limit in scripts/dry-run.ts.\n",
  );
  process.exitCode = 1;
}

/** A start from a snapshot takes a fifth of the time of a load. */
function checkSnapshot(folder: string, output: string): void {
  const configName = readdirSync(folder).find((name) => /^wrangler\.(toml|jsonc)$/.test(name)) ?? "";
  const config = readFileSync(join(folder, configName), "utf8");
  // Each setting has a line of its own, and these values are JSON in both formats.
  const setting = (name: string): unknown =>
    JSON.parse(new RegExp(`^ *"?${name}"? ?[=:] (.*?),?$`, "m").exec(config)?.[1] ?? "");
  const fault = snapshotFault({
    bundle: join(output, `${parse(setting("main") as string).name}.js`),
    date: setting("compatibility_date") as string,
    flags: setting("compatibility_flags") as readonly string[],
  });

  if (fault === null) return void process.stdout.write("The Worker starts from a startup snapshot.\n");
  process.stderr.write(
    `${fault}The Worker does not qualify for startup snapshots. Move that work from the top level to its first use.\n`,
  );
  process.exitCode = 1;
}

function build(folder: string, maxKB: number, flags: readonly string[] = []): void {
  using temporary = mkdtempDisposableSync(join(tmpdir(), "synod-dry-run-"));
  const output = temporary.path;
  const { file, token } = writeSecrets(output);
  const run = spawnSync("wrangler", ["deploy", "--dry-run", "--outdir", output, "--secrets-file", file, ...flags], {
    cwd: folder,
    encoding: "utf8",
    stdio: ["ignore", "pipe", "pipe"],
    env: {
      ...process.env,
      CI: "true",
      NO_COLOR: "1",
      WRANGLER_HIDE_BANNER: "true",
      WRANGLER_SEND_METRICS: "false",
      WRANGLER_SEND_ERROR_REPORTS: "false",
      WRANGLER_LOG_PATH: join(output, "log"),
    },
  });
  const text = `${run.stdout}${run.stderr}`;
  process.stdout.write(text);
  if (run.error !== undefined) throw run.error;
  if (run.status !== 0) {
    process.exitCode = 1;
  } else if (/warning/i.test(text)) {
    process.stderr.write("The deployment builds, but with a warning; a warning is a failure here.\n");
    process.exitCode = 1;
  } else {
    assert.match(text, /env\.SYNOD_TOKEN /, "the deployment has no root token");
    assert.ok(!text.includes(token), "wrangler has printed the root token");
    checkSize(output, maxKB);
    if (given.length === 0) checkSnapshot(folder, output);
  }
}
