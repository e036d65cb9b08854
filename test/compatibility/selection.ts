/**
 * The rule that says which test files of a release are part of the promise. It reads only the release's files, so it
 * cannot depend on what passes. A file of `test/unit/client` or `test/processes` takes part if it, with its helpers,
 *
 * 1. imports a public module of the library, or runs the command,
 * 2. gets its server only from the launchers, and builds no Worker and no package from the release's own sources, and
 * 3. drives no browser. Those files test the console.
 */
import { existsSync, globSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { entryPoints, launchers } from "./stage.ts";

const folders = ["test/unit/client", "test/processes"];

const serverSources = /^(workers|bench|scripts|src\/launcher)\//;

/** A file with one of these names bundles the release's Worker or library. */
const ownBuilds = ["workers/gateway.ts", "startCounted", "bundleClient"];

const browser = "playwright-core";

export interface TestFile {
  /** From the root of the release. */
  readonly path: string;
  /** Why the file is not part of the promise. Null: it is. */
  readonly leftOut: string | null;
  /** Such a file takes long. */
  readonly startsCluster: boolean;
}

export function testFilesOf(checkout: string): readonly TestFile[] {
  return folders
    .flatMap((folder) =>
      readdirSync(join(checkout, folder), { recursive: true, encoding: "utf8" }).map((name) => join(folder, name)),
    )
    .filter((path) => path.endsWith(".test.ts"))
    .toSorted()
    .map((path) => testFileOf(checkout, path));
}

function testFileOf(checkout: string, path: string): TestFile {
  const used = [...usedBy(checkout, path, new Set())];
  const startsCluster = used.some((one) => launchers.includes(one) && one.endsWith("/cluster.ts"));
  return { path, leftOut: reasonAgainst(used), startsCluster };
}

/** The files that tests read or run, by the text with which a test names them. */
const inputs = { '"examples': "examples/*.ts", "docs/": "docs/**/*.md", "README.md": "README.md" };

const codeLinesOf = (text: string): readonly string[] =>
  text.replaceAll(/^ *\/\*[^]*?\*\/|^ *\/\/.*|^import [^;]*;/gm, "").match(/\S.*/g) ?? [];

/** Whether `later` has all lines of code of `earlier` in their order, so that it only adds tests or assertions. */
function isExtendedBy(later: string, earlier: string): boolean {
  const lines = codeLinesOf(later);
  let next = 0;
  return codeLinesOf(earlier).every((line) => (next = lines.indexOf(line, next) + 1) > 0);
}

/**
 * Whether a later version runs the same tests, with the same helpers and inputs. They then need to run only there.
 * @param mayAdd whether the later files may have further lines. An added line could hide a break, so only a release may.
 */
export function isRepeatedIn(later: string, checkout: string, path: string, mayAdd: boolean): boolean {
  const read = (root: string, file: string): string | null =>
    existsSync(join(root, file)) ? readFileSync(join(root, file), "utf8") : null;
  const sourcesIn = (root: string): readonly string[] =>
    [...usedBy(root, path, new Set())].filter((file) => file.startsWith("test/"));
  const [sources, laterTexts] = [sourcesIn(checkout), sourcesIn(later).map((file) => read(later, file) ?? "")];
  const named = Object.entries(inputs)
    .filter(([name]) => sources.some((file) => read(checkout, file)?.includes(name)))
    .flatMap(([, pattern]) => globSync(pattern, { cwd: checkout }));
  const isSame = (file: string): boolean => read(checkout, file) === read(later, file);
  const codeIn = (root: string, file: string): string => codeLinesOf(read(root, file) ?? "").join("\n");
  const hasSameCode = (file: string): boolean => codeIn(checkout, file) === codeIn(later, file);
  // A helper may have moved.
  const isExtended = (file: string): boolean =>
    laterTexts.some((text) => isExtendedBy(text, read(checkout, file) ?? ""));
  const [before, after] = [testFileOf(checkout, path), testFileOf(later, path)];
  const runsThere = after.leftOut === before.leftOut && after.startsCluster === before.startsCluster;
  return runsThere && named.every(isSame) && sources.every(mayAdd ? isExtended : hasSameCode);
}

function reasonAgainst(used: readonly string[]): string | null {
  if (!used.some((path) => entryPoints.includes(path))) return "uses neither the public library nor the command";
  const own = used.find(
    (path) => ownBuilds.includes(path) || (serverSources.test(path) && ![...entryPoints, ...launchers].includes(path)),
  );
  if (own !== undefined) return `builds on the release's own ${own}`;
  return used.includes(browser) ? "drives a browser" : null;
}

/** Adds the files that a test file and its helpers import at run time, and the command, browser or build that they name. */
function usedBy(checkout: string, path: string, found: Set<string>): ReadonlySet<string> {
  if (found.has(path)) return found;
  found.add(path);
  if (!path.startsWith("test/") || !existsSync(join(checkout, path))) return found;
  const text = readFileSync(join(checkout, path), "utf8");
  for (const name of ["src/cli/main.ts", browser, ...ownBuilds]) if (text.includes(name)) found.add(name);
  for (const [, target = ""] of text.matchAll(/^(?:import|export) (?!type )(?:[^;"]+ from )?"(\.[^"]+)"/gm)) {
    usedBy(checkout, join(dirname(path), target), found);
  }
  return found;
}
