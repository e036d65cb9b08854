/** A user's project with the packed package, and the programs that run in it. */
import { execFile } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join, resolve } from "node:path";
import { promisify } from "node:util";
import { afterAll } from "vitest";
import { pack } from "../../scripts/package/pack.ts";

export const root = resolve(import.meta.dirname, "../..");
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

export async function installedProject(): Promise<{ readonly project: string; readonly tarball: string }> {
  const { tarball } = await pack(directory);
  const project = emptyProject("project");
  await run(project, ["npm", "install", tarball, "--offline", "--no-audit"]);
  return { project, tarball };
}
