/** Writes the files of a new project: all of them, or none. It never changes or removes what existed before. */
import { closeSync, existsSync, mkdirSync, openSync, rmdirSync, unlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { CommandError } from "../../program/errors.ts";
import type { Files } from "./project.ts";

/** Wrangler reads only one configuration, so a new one would hide these, or be hidden. */
const otherConfigurations = ["wrangler.toml", "wrangler.json"];

/** @param directory an absolute path. @throws {CommandError} */
export function writeProject(directory: string, files: Files<string | Uint8Array>): void {
  const taken = [...Object.keys(files), ...otherConfigurations].filter((path) => existsSync(join(directory, path)));
  if (taken.length > 0) {
    const advice = "Choose a new directory. To add Synod to a project, see the guide docs/guides/worker.md";
    throw new CommandError(`nothing was written, because ${directory} already has ${taken.join(", ")}. ${advice}`);
  }
  const undo: (() => void)[] = [];
  try {
    for (const [path, content] of Object.entries(files)) create(join(directory, path), content, undo);
  } catch (error) {
    for (const step of undo.toReversed()) step();
    throw new CommandError(`nothing was written to ${directory}: ${(error as Error).message}`);
  }
}

function create(path: string, content: string | Uint8Array, undo: (() => void)[]): void {
  makeDirectory(dirname(path), undo);
  // Fails for a file that has appeared since the check, and for a link that points nowhere.
  const file = openSync(path, "wx");
  undo.push(() => unlinkSync(path));
  try {
    writeFileSync(file, content);
  } finally {
    closeSync(file);
  }
}

function makeDirectory(path: string, undo: (() => void)[]): void {
  if (existsSync(path) || dirname(path) === path) return;
  makeDirectory(dirname(path), undo);
  mkdirSync(path);
  undo.push(() => rmdirSync(path));
}
