/**
 * Bundles the type declarations of a module into one file, with only what its exports need. `tsc` writes one file for
 * each source, whose imports end in `.ts` and cannot be resolved in a package. Every type in the file is exported,
 * because a program that wraps the library must name these types in its own declarations.
 */
import { spawnSync } from "node:child_process";
import { mkdtempDisposableSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { parseSync, Visitor } from "oxc-parser";

const repository = resolve(import.meta.dirname, "../..");

/** Types that `await using` needs, whatever the settings of the user are. */
const head = '/// <reference lib="esnext.disposable" />\n';

/** @param entries modules of `src/client`. @returns the text of each one's declarations. */
export function declarationsOf(entries: readonly string[], root = repository): readonly string[] {
  using temporary = mkdtempDisposableSync(join(tmpdir(), "synod-declarations-"));
  const output = temporary.path;
  const tsc = join(dirname(createRequire(import.meta.url).resolve("typescript/package.json")), "bin/tsc");
  const flags = ["--noEmit", "false", "--declaration", "--emitDeclarationOnly", "--rootDir", join(root, "src")];
  const args = [tsc, "-p", join(root, "src/client"), ...flags, "--outDir", output];
  const ran = spawnSync(process.execPath, args, { encoding: "utf8" });
  if (ran.status !== 0) throw new Error(`the declarations do not build:\n${ran.stdout}${ran.stderr}`);
  return entries.map((entry) => bundled(join(output, "client", `${entry}.d.ts`)));
}

interface Module {
  /** Declarations by name, without `export`. */
  readonly declared: ReadonlyMap<string, string>;
  readonly imported: readonly string[];
  /** The names that the module declares or imports. Any other type that it uses is a global one. */
  readonly ownNames: ReadonlySet<string>;
  /** The names that the module exports, with `type ` before those of types. */
  readonly exported: readonly string[];
}

/** @throws {Error} if a name would change its meaning in one file. */
export function bundled(entry: string): string {
  const modules = new Map<string, Module>();
  const read = (path: string): void => {
    if (modules.has(path)) return;
    const module = moduleIn(readFileSync(path, "utf8"));
    modules.set(path, module);
    for (const specifier of module.imported) read(join(dirname(path), specifier.replace(/\.ts$/, ".d.ts")));
  };
  read(entry);
  const exported = modules.get(entry)?.exported ?? [];
  const kept = new Map<string, string>();
  const globals = new Set<string>();
  const keep = (name: string): void => {
    const [module, ...others] = [...modules.values()].filter(({ declared }) => declared.has(name));
    if (module === undefined || kept.has(name)) return;
    const text = module.declared.get(name) ?? "";
    if (others.length > 0) throw new Error(`two modules behind ${entry} declare ${name}: rename one of them`);
    kept.set(name, text);
    // Types begin with a capital letter. Values matter only where a type is made of them.
    const code = text.replaceAll(/\/\*\*.*?\*\//gs, "");
    const parameters = typeParametersIn(code);
    for (const [word] of code.matchAll(/(?<!globalThis\.)\b[A-Z]\w*/g)) {
      if (module.ownNames.has(word)) keep(word);
      else if (!parameters.has(word)) globals.add(word);
    }
    for (const [, word = ""] of code.matchAll(/(?:typeof |\[)([a-z]\w*)/g)) keep(word);
  };
  for (const name of exported) keep(name.replace("type ", ""));
  const hidden = [...globals].filter((name) => kept.has(name));
  if (hidden.length > 0) {
    throw new Error(
      `declarations behind ${entry} hide the global ${hidden.join(", ")}: rename them, or use globalThis`,
    );
  }
  const types = [...kept.keys()].filter((name) => /^[A-Z]/.test(name) && !exported.includes(name));
  const names = new Set([...exported, ...types.map((name) => `type ${name}`)]);
  return `${head}${[...kept.values()].join("\n")}\nexport { ${[...names].join(", ")} };\n`;
}

function typeParametersIn(code: string): ReadonlySet<string> {
  const names = new Set<string>();
  const visitor = new Visitor({
    TSTypeParameter: ({ name }) => void names.add(name.name),
    TSMappedType: ({ key }) => void names.add(key.name),
  });
  visitor.visit(parseSync("declaration.d.ts", code).program);
  return names;
}

function moduleIn(text: string): Module {
  const declared = new Map<string, string>();
  const imported: string[] = [];
  const importedNames: string[] = [];
  const exported: string[] = [];
  for (const part of partsOf(text)) {
    const code = part.slice(part.search(/^[a-z]/m));
    const from = /^(?:import|export) .*from "([^"]+)";$/m.exec(code)?.[1];
    if (from !== undefined) {
      imported.push(from);
      importedNames.push(...(/^import [^"]*/.exec(code)?.[0].match(/\w+/g) ?? []));
      const [, type = "", names] = /^export (type )?\{ (.*) \}/.exec(code) ?? [];
      // A list that has several lines in the source ends with a comma.
      for (const name of names?.replace(/,$/, "").split(", ") ?? []) exported.push(`${type}${name}`);
      continue;
    }
    const [, isExported, kind = "", name] =
      /^(export )?(?:declare )?(?:abstract )?(class|interface|type|const|function) (\w+)/.exec(code) ?? [];
    if (name === undefined) continue;
    if (isExported !== undefined) exported.push(`${["interface", "type"].includes(kind) ? "type " : ""}${name}`);
    // The first comment may be that of the file.
    const [comment = ""] = /\/\*\*(?:(?!\/\*\*).)*\*\/\n$/s.exec(part.slice(0, part.length - code.length)) ?? [];
    declared.set(name, withoutInternals(`${comment}${code.replace("export ", "")}`));
  }
  return { declared, imported, ownNames: new Set([...importedNames, ...declared.keys()]), exported };
}

/** The statements with their comments. `tsc` begins each at the start of a line, and indents all within. */
function partsOf(text: string): readonly string[] {
  const parts: string[] = [];
  let current: string[] = [];
  let hasCode = false;
  let last = "";
  for (const line of text.trimEnd().split("\n")) {
    if (hasCode && /[;}]$/.test(last) && /^(\/\*\*|[a-z])/.test(line)) {
      parts.push(current.join("\n"));
      current = [];
      hasCode = false;
    }
    current.push(line);
    if (hasCode || /^[a-z]/.test(line)) last = line;
    hasCode ||= last === line;
  }
  return [...parts, current.join("\n")];
}

/** Members marked `@internal` are not for users. Objects with such a constructor are made by the library only. */
const withoutInternals = (text: string): string =>
  text
    .replaceAll(/ {4}\/\*\* @internal[^\n]*\*\/\n {4}constructor\([^;]*;/g, "    protected constructor();")
    .replaceAll(/ {4}\/\*\* @internal[^\n]*\*\/\n {4}[^;]*;\n/g, "");
