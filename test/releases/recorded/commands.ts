/**
 * Reads the commands, flags and exports of the last release from its `commands.json`. That file is copied from the
 * help texts, `package.json` and the public modules.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { folderOf, lastRelease } from "./versions.ts";

/** The values that a module of the package exports, each with its properties. */
export type Exports = Readonly<Record<string, readonly string[]>>;

interface Commands {
  /** Commands of `synod`, each with its flags and a value for those that take one. */
  readonly synod: Readonly<Record<string, readonly string[]>>;
  /** The words that may follow a command. */
  readonly verbs: Readonly<Record<string, readonly string[]>>;
  /** npm's scripts with their flags. Those without flags, or with plain arguments only, must exist. */
  readonly scripts: Readonly<Record<string, readonly string[]>>;
  /** By the name under which users import the module. */
  readonly exports: Readonly<Record<string, Exports>>;
}

export const readCommands = (): Commands =>
  JSON.parse(readFileSync(join(folderOf(lastRelease), "commands.json"), "utf8")) as Commands;

/** A TypeScript program that compiles and bundles only if the module has all these exports. */
export function programUsing(module: string, values: Exports): string {
  const used = Object.entries(values).flatMap(([name, keys]) => [name, ...keys.map((key) => `${name}.${key}`)]);
  return `import * as found from "${module}";
export const values = [${used.map((name) => `found.${name}`).join(", ")}];
`;
}
