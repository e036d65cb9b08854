/**
 * Compares each exported type of a release with the current one. A program for the release may construct a value of the
 * type, read one, call its methods, and implement them in a test double. `type-faults.ts` has the conditions.
 */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { declarationsOf } from "../../scripts/package/declarations.ts";
import { exportsOf, moduleAt, textOf, type Declaration } from "../../scripts/api/library/source.ts";
import type { Release } from "../released/versions.ts";
import { errorsIn } from "./compile.ts";
import type { Result } from "./verdict.ts";

/** The name of this check for `--only`. */
export const exportsFile = "exports";

/** The modules of 0.1.0, which had no package. Programs imported them from `src/client`. */
const firstModules = ["pipeline", "clock", "hlc", "platform", "receipts", "time-source"];

/** @returns the release's declarations, each with the name of the current module that replaces it. */
function declarationsIn(version: Release, checkout: string): readonly (readonly [string, string])[] {
  if (version === "0.1.0") {
    return declarationsOf(firstModules, checkout).map((text, at) => [at === 0 ? "pipeline" : "time", text]);
  }
  const dist = join(checkout, "dist");
  if (!existsSync(join(dist, "worker.d.ts"))) execFileSync(process.execPath, ["scripts/build.ts"], { cwd: checkout });
  return readdirSync(dist)
    .filter((file) => /\.d\.c?ts$/.test(file))
    .map((file) => [file.replace(/\..*/, ""), readFileSync(join(dist, file), "utf8")]);
}

/** The type arguments for a generic type: the default or the constraint of each parameter. */
function argumentsOf({ module, node }: Declaration): string {
  const parameters = "typeParameters" in node ? (node.typeParameters?.params ?? []) : [];
  const needed = parameters.filter((one) => one.default === null);
  const given = needed.map(({ constraint }) => (constraint === null ? "{ sample: 1 }" : textOf(module, constraint)));
  return given.length === 0 ? "" : `<${given.join()}>`;
}

/** @returns a type that is the union of the faults of one export. The release's declaration has the name `Name$`. */
function faultsOf(declaration: Declaration): string {
  const { name, node, module } = declaration;
  const types = `${name}$${argumentsOf(declaration)}, ${name}${argumentsOf(declaration)}`;
  const ofValue = `Faults.ExportFaults<typeof ${name}$, typeof ${name}>`;
  if (node.type !== "ClassDeclaration")
    return /^TS(Interface|TypeAlias)/.test(node.type) ? `Faults.TypeFaults<${types}>` : ofValue;
  const isOnlyType = new RegExp(`^export .*type ${name}\\b`, "m").test(module.text);
  return `Faults.MemberFaults<${types}> | ${isOnlyType ? "never" : ofValue}`;
}

/**
 * Renames each exported declaration, and imports the current one in its place. So the release's types refer to the current
 * classes, as a program does, and a fault is reported only for the type that has it.
 * @returns a module that compiles only if no export has a fault. Null if the text only passes on another module.
 */
function comparisonOf(module: string, declarations: string): string | null {
  const exported = exportsOf(moduleAt(`${module}.d.ts`, declarations.replaceAll(/^export .* from .*/gm, "")));
  const names = [...new Set(exported.map(({ name }) => name))];
  if (names.length === 0) return null;
  const declaring = new RegExp(
    `^(?:export )?((?:declare )?(?:class|interface|type|const|function) (?:${names.join("|")}))\\b`,
    "gm",
  );
  const text = declarations
    .replaceAll(declaring, "$1$$")
    .replaceAll(/^export [{d].*/gm, "")
    .replaceAll(/^(?=class|const|function)/gm, "declare ");
  return [
    text.replaceAll('"./index.js"', '"../dist/index.js"'),
    `import type { ${names.join(", ")} } from "../dist/${module}.js";`,
    `import type * as Faults from ${JSON.stringify(join(import.meta.dirname, "type-faults.ts"))};`,
    // The overloads of a function give the same line.
    ...new Set(
      exported.map((one) => `export const has${one.name}: never = "" as \`${one.name}\${${faultsOf(one)}}\`;`),
    ),
  ].join("\n");
}

/** @returns one result for each fault, such as `LimitResult cannot be constructed`, and one for each module without. */
export function compareTypes(version: Release, checkout: string, stage: string): readonly Result[] {
  mkdirSync(join(stage, exportsFile));
  const files = declarationsIn(version, checkout).flatMap(([module, declarations], at) => {
    const [file, text] = [`${exportsFile}/${module}.${at}.ts`, comparisonOf(module, declarations)];
    if (text !== null) writeFileSync(join(stage, file), text);
    return text === null ? [] : [file];
  });
  const options = {
    types: ["@cloudflare/workers-types"],
    noErrorTruncation: true,
    noUnusedLocals: false,
    noImplicitOverride: false,
  };
  // TS2842 is about a form that only a file of declarations may have.
  const errors = errorsIn(stage, files, options).filter(({ code }) => code !== "TS2842");
  const place = { version, file: exportsFile };
  return [
    ...files
      .filter((file) => errors.every((error) => error.file !== file))
      .map((name): Result => ({ ...place, name, state: "passed", errors: [] })),
    ...errors.flatMap(({ file, line, message }) => {
      const faults = message.split("\n", 1)[0]?.match(/(?<=")[^"]+ cannot be \w+/g) ?? [`${file}:${line}: ${message}`];
      return faults.map((name): Result => ({ ...place, name, state: "failed", errors: [] }));
    }),
  ];
}
