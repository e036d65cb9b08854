/**
 * Builds and packs the package apart from the repository's own `dist`, which may be stale or in use. For checks and tests.
 * Several suites in a row need the same package, so the result is kept until a file changes, or until `npm ci`.
 */
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import {
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { join, relative, resolve } from "node:path";
import manifest from "../../package.json" with { type: "json" };
import { manualFiles } from "../../src/cli/init/manual.ts";

const root = resolve(import.meta.dirname, "../..");
const cache = join(root, "node_modules/.cache/packed");

/** Any other file may affect the package, so a new folder needs no entry. A glob also skips names that begin with a dot. */
const noInputs = [
  "**/{node_modules,__pycache__}",
  "{backups,bench,coverage,dist,site,test}",
  "*.log",
  // The build writes these two.
  "workers/console/files.js*",
  "workers/features/openapi/routes/document.js*",
];

export interface Packed {
  readonly tarball: string;
  /** The folder from which the files were packed. Other processes share it, so do not change it. */
  readonly source: string;
  readonly size: number;
  readonly files: readonly { readonly path: string }[];
}

/** What `npm pack --json` prints about a tarball. */
type Report = Pick<Packed, "size" | "files"> & { readonly filename: string };

/** A hash of the files from which the package is made, and of the versions of the tools. */
export function hashOfInputs(checkout: string): string {
  const entries = globSync("**", { cwd: checkout, exclude: noInputs, withFileTypes: true });
  const files = entries.filter((entry) => entry.isFile()).map(({ parentPath, name }) => join(parentPath, name));

  const installedTools = join(checkout, "node_modules/.package-lock.json");
  if (existsSync(installedTools)) files.push(installedTools);

  const hash = createHash("sha256").update(process.version);
  for (const file of files.toSorted()) {
    const bytes = readFileSync(file);
    hash.update(`${relative(checkout, file)}\0${bytes.length}\0`).update(bytes);
  }
  return hash.digest("hex");
}

/** Writes the folder `source`, the tarball and `report.json`. */
async function packInto(directory: string): Promise<void> {
  const source = join(directory, "source");
  // Loading the build's tools takes time, and most calls of `pack` need none.
  const { buildPackage } = await import("./build.ts");
  await buildPackage(join(source, "dist"));
  // npm gets whole folders, so that it makes the same choice as in a clone.
  for (const name of new Set(manualFiles(root).map((path) => path.replace(/\/.*/, ""))))
    cpSync(join(root, name), join(source, name), { recursive: true });
  // The package is built already, and this folder lacks the sources that `prepare` needs.
  const scripts = { ...manifest.scripts, prepare: undefined };
  writeFileSync(join(source, "package.json"), JSON.stringify({ ...manifest, scripts }, undefined, 2));

  const printed = execFileSync("npm", ["pack", source, "--offline", "--json"], { cwd: directory, encoding: "utf8" });
  const [report] = Object.values(JSON.parse(printed) as Record<string, Report>);
  if (report === undefined) throw new Error(`npm pack names no tarball: ${printed}`);
  writeFileSync(join(directory, "report.json"), JSON.stringify(report));
}

/** @returns a folder of the cache, which `packInto` has filled from today's files. */
async function currentFolder(): Promise<string> {
  const hash = hashOfInputs(root);
  const folder = join(cache, hash);
  if (existsSync(folder)) return folder;

  mkdirSync(cache, { recursive: true });
  const outdated = readdirSync(cache).filter((name) => name !== hash && !name.startsWith("draft-"));
  for (const name of outdated) rmSync(join(cache, name), { recursive: true, force: true });

  const draft = mkdtempSync(join(cache, "draft-"));
  await packInto(draft);
  // If a file has changed during the build, the result fits neither hash. No later call may find it.
  if (hashOfInputs(root) !== hash) return draft;
  try {
    renameSync(draft, folder);
  } catch (error) {
    // Another process may have packed the same files at the same time.
    if (!existsSync(folder)) throw error;
  }
  return folder;
}

/** @param directory gets the tarball. */
export async function pack(directory: string): Promise<Packed> {
  const folder = await currentFolder();
  const { filename, size, files } = JSON.parse(readFileSync(join(folder, "report.json"), "utf8")) as Report;
  const tarball = join(directory, filename);
  cpSync(join(folder, filename), tarball);
  return { tarball, source: join(folder, "source"), size, files };
}
