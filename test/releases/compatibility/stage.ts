/**
 * A stage is a copy of a release in which the current version replaces the library, the command and the server. The
 * release's tests and examples stay as they are, and reach the current version through the paths that they always used.
 */
import { cpSync, globSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import type { Edit } from "../recorded/breaks.ts";

const root = resolve(import.meta.dirname, "../../..");

/** `workers` is missing, so that no test can start the server of the release. */
const copied = ["test", "examples", "docs", "README.md", "src", "scripts", "tsconfig.base.json", "tsconfig.src.json"];

/** The entries of the library in `src/client`. The package has a file of the same name for each. */
const publicModules = ["index", "pipeline", "time"];

const copiesOfBundles = `import { copyFileSync, cpSync } from "node:fs";
export const bundleCommand = async (file: string) => copyFileSync(new URL("../../dist/synod.js", import.meta.url), file);
export const bundleWorkerModule = async (file: string) => cpSync(new URL("../../dist/worker.js", import.meta.url), file);`;

/** The test of the manual compiles its programs with these types, and also each `@example` that it finds in them. */
const typesOfPackage = `import { readFileSync } from "node:fs";
import { join } from "node:path";
const comments = readFileSync(join(import.meta.dirname, "examples.txt"), "utf8");
const exportsOf = (entry: string) => "export * from " + JSON.stringify(join(import.meta.dirname, "../../dist", entry + ".js"));
export const declarationsOf = (entries: readonly string[]): readonly string[] =>
  entries.map((entry) => exportsOf(entry) + (entry === "index" ? ";" + comments : ""));`;

/** The `@example`s of the release's library, as comments. */
const examplesOf = (checkout: string): string =>
  globSync("src/client/**/*.ts", { cwd: checkout })
    .flatMap((file) => readFileSync(join(checkout, file), "utf8").match(/@example[^]*?\*\//g) ?? [])
    .map((example) => `/** ${example}`)
    .join("\n");

const library: readonly (readonly [string, string])[] = [
  ...publicModules.map((name) => [`src/client/${name}.ts`, `export * from "../../dist/${name}.js";`] as const),
  ["scripts/package/declarations.ts", typesOfPackage],
];

const command: readonly (readonly [string, string])[] = [
  ["src/cli/main.ts", 'import "../../dist/synod.js";'],
  ["scripts/package/bundles.ts", copiesOfBundles],
];

const current = (path: string): string => `export * from ${JSON.stringify(join(root, path))};`;

const server: readonly (readonly [string, string])[] = [
  ...["start", "cluster", "build"].map((name) => [`scripts/${name}.ts`, current(`scripts/${name}.ts`)] as const),
  ...["single", "cluster", "bundle"].map(
    (name) => [`src/launcher/${name}.ts`, current(`src/launcher/${name}.ts`)] as const,
  ),
];

/** @param installed the built package of the current version. */
export function setStage(checkout: string, installed: string, stage: string): void {
  for (const path of copied) cpSync(join(checkout, path), join(stage, path), { recursive: true });
  // With these two, the name `synod` means the current package.
  cpSync(join(installed, "package.json"), join(stage, "package.json"));
  symlinkSync(join(installed, "dist"), join(stage, "dist"));
  symlinkSync(join(root, "node_modules"), join(stage, "node_modules"));
  for (const [path, text] of [...library, ...command, ...server]) writeFileSync(join(stage, path), `${text}\n`);
  writeFileSync(join(stage, "scripts/package/examples.txt"), examplesOf(checkout));
}

/** @throws {Error} unless the file has the text once. */
export function applyEdit(stage: string, { file, from, to }: Edit): void {
  const pieces = readFileSync(join(stage, file), "utf8").split(from);
  if (pieces.length !== 2) throw new Error(`${file} has this text of breaks.ts ${pieces.length - 1} times: ${from}`);
  writeFileSync(join(stage, file), pieces.join(to));
}
