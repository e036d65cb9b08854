/** Compiles a release's examples and the TypeScript of its manual against the built types of the current version. */
import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import type { Result } from "./result.ts";

const tsc = resolve(import.meta.dirname, "../../../node_modules/typescript/bin/tsc");

/** The names that the manual uses without declaring them. */
const given = `declare const synod: import("synod").Synod;
declare const Synod: typeof import("synod").Synod;
declare const SynodError: typeof import("synod").SynodError;
declare const json: typeof import("synod").json;
declare const op: typeof import("synod").op;
declare function it(name: string, test: () => Promise<void>): void;
type Synod = import("synod").Synod;
`;

/** A block of the manual is a fragment. These errors say that it uses a name of the reader's own program. */
const undeclared: ReadonlySet<string> = new Set([
  "TS2304",
  "TS2307",
  "TS2448",
  "TS2454",
  "TS2503",
  "TS2552",
  "TS18004",
]);

interface CompilerError {
  readonly file: string;
  readonly line: string;
  readonly code: string;
  readonly message: string;
}

const sourcesIn = (stage: string, folder: string, ending: string): readonly string[] =>
  readdirSync(join(stage, folder), { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(ending))
    .map((name) => join(folder, name));

/** Writes each block into a file beside its page, such as `docs/client.md.2.ts`. @returns those files. */
function extractBlocks(stage: string): readonly string[] {
  // The pages for contributors show parts of Synod's own source, which are no programs of a user.
  const pages = sourcesIn(stage, "docs", ".md").filter((page) => !page.startsWith(join("docs", "internals")));
  return ["README.md", ...pages].flatMap((page) =>
    [...readFileSync(join(stage, page), "utf8").matchAll(/^```ts\n([^]*?)^```$/gm)].map(([, text], at) => {
      writeFileSync(join(stage, `${page}.${at + 1}.ts`), `${text}export {};\n`);
      return `${page}.${at + 1}.ts`;
    }),
  );
}

/** @throws if the compiler fails without an error in a file. */
function errorsIn(stage: string, files: readonly string[], options: object): readonly CompilerError[] {
  const project = { extends: "./tsconfig.base.json", compilerOptions: options, files };
  writeFileSync(join(stage, "tsconfig.programs.json"), JSON.stringify(project));
  const args = [tsc, "-p", "tsconfig.programs.json", "--pretty", "false"];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { cwd: stage, encoding: "utf8" });
  const errors = [...stdout.matchAll(/^(\S+)\((\d+),\d+\): error (TS\d+): (.*(?:\n .*)*)/gm)];
  if (status !== 0 && errors.length === 0) throw new Error(`tsc failed: ${stdout}${stderr}`);
  return errors.map(([, file = "", line = "", code = "", message = ""]) => ({ file, line, code, message }));
}

/** @returns one result for each program. */
export function compilePrograms(stage: string): readonly Result[] {
  writeFileSync(join(stage, "given.d.ts"), given);
  const examples = sourcesIn(stage, "examples", ".ts");
  const blocks = extractBlocks(stage);
  const isWorker = (file: string): boolean =>
    /"(synod\/worker|cloudflare:workers)"/.test(readFileSync(join(stage, file), "utf8"));
  const lenient = { noUnusedLocals: false, noUnusedParameters: false, noImplicitAny: false };
  const projects = [
    { files: examples.filter((file) => !isWorker(file)), options: { types: ["node"] } },
    { files: examples.filter(isWorker), options: { types: ["@cloudflare/workers-types"] } },
    { files: [...blocks, "given.d.ts"], options: { ...lenient, types: ["node"] } },
  ];
  const errors = projects
    .flatMap(({ files, options }) => errorsIn(stage, files, options))
    .filter(({ file, code }) => !(blocks.includes(file) && undeclared.has(code)));
  // An error can also be in a file that a program imports.
  const files = new Set([...examples, ...blocks, ...errors.map(({ file }) => file)]);
  return [...files].map((name) => ({
    name,
    errors: errors
      .filter(({ file }) => file === name)
      .map(({ line, code, message }) => `line ${line}, ${code}: ${message}`),
  }));
}
