/**
 * Reads the commands, flags and exports of a released version from its `commands.json`. That file is copied from the
 * help texts, `package.json` and the public modules.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { folderOf } from "./versions.ts";

interface Commands {
  /** Commands of `synod`, each with its flags and a value for those that take one. */
  readonly synod: Readonly<Record<string, readonly string[]>>;
  /** The same for npm's scripts. Those without flags, or with plain arguments only, must exist. */
  readonly scripts: Readonly<Record<string, readonly string[]>>;
  /** What modules export, and the members of exported classes. */
  readonly modules: Readonly<Record<string, Readonly<Record<string, readonly string[]>>>>;
}

export const readCommands = (version: string): Commands =>
  JSON.parse(readFileSync(join(folderOf(version), "commands.json"), "utf8")) as Commands;
