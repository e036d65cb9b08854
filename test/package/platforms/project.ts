/** A user's project with the packed package, and the programs that run in it. */
import { execFile } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join, resolve } from "node:path";
import { promisify } from "node:util";
import { afterAll } from "vitest";
import { userEnvironment } from "../../../scripts/package/new-project.ts";
import { pack } from "../../../scripts/package/pack.ts";

export type Files = Readonly<Record<string, string>>;

export const root = resolve(import.meta.dirname, "../../..");
const directory = mkdtempSync(join(tmpdir(), "synod-platforms-"));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

/** A file of a package in this folder's package.json. */
export const tool = (path: string): string => join(import.meta.dirname, "node_modules", path);

/** @returns undefined if the program is not installed. */
export const onPath = (name: string): string | undefined =>
  process.env["PATH"]
    ?.split(delimiter)
    .map((folder) => join(folder, name))
    .find(existsSync);

/** @returns the standard output. Rejects unless the program ends by itself with exit code 0. */
export async function run(
  cwd: string,
  [file = "", ...args]: readonly string[],
  more: NodeJS.ProcessEnv = {},
): Promise<string> {
  return (await promisify(execFile)(file, args, { cwd, env: { ...process.env, ...more }, timeout: 800_000 })).stdout;
}

export function emptyProject(name: string): string {
  const project = join(directory, name);
  mkdirSync(project);
  writeFileSync(join(project, "package.json"), '{ "type": "module" }');
  return project;
}

export function write(folder: string, files: Files): string {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
  return folder;
}

/** The environment of a user with this version of Node. No tool reports its use, or looks for updates. */
export function toolEnvironment(): NodeJS.ProcessEnv {
  const user = userEnvironment(emptyProject("scratch"));
  const ofVitest = Object.keys(user).filter((name) => /^(VITEST.*|TEST|NODE_ENV|NODE_PATH)$/.test(name));
  return {
    ...user,
    ...Object.fromEntries(ofVitest.map((name) => [name, undefined])),
    PATH: [dirname(process.execPath), user["PATH"]].join(delimiter),
    ASTRO_DISABLE_UPDATE_CHECK: "true",
    ASTRO_TELEMETRY_DISABLED: "1",
    DENO_NO_UPDATE_CHECK: "1",
    NEXT_IGNORE_INCORRECT_LOCKFILE: "1",
    NEXT_TELEMETRY_DISABLED: "1",
    NUXT_IGNORE_UPDATE_CHECK: "1",
    NUXT_TELEMETRY_DISABLED: "1",
    pnpm_config_update_notifier: "false",
    // A cached list of versions may be older than the lockfile.
    npm_config_prefer_offline: "false",
  };
}

export async function installedProject(): Promise<{ readonly project: string; readonly tarball: string }> {
  const { tarball } = await pack(directory);
  const project = emptyProject("project");
  await run(project, ["npm", "install", tarball, "--offline", "--no-audit"]);
  return { project, tarball };
}
