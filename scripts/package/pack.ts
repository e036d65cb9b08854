/** Builds and packs the package outside the repository, whose own `dist` may be in use. For checks and tests. */
import { execFileSync } from "node:child_process";
import { cpSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import manifest from "../../package.json" with { type: "json" };
import { buildPackage } from "./build.ts";
import { manualFiles } from "../../src/cli/init/manual.ts";

const root = resolve(import.meta.dirname, "../..");

export interface Packed {
  readonly tarball: string;
  /** The folder from which the files were packed. */
  readonly source: string;
  readonly size: number;
  readonly files: readonly { readonly path: string }[];
}

export async function pack(directory: string): Promise<Packed> {
  const source = join(directory, "source");
  await buildPackage(join(source, "dist"));
  // npm gets whole folders, so that it makes the same choice as in a clone.
  for (const name of new Set(manualFiles(root).map((path) => path.replace(/\/.*/, ""))))
    cpSync(join(root, name), join(source, name), { recursive: true });
  // The package is built already, and this folder lacks the sources that `prepare` needs.
  const scripts = { ...manifest.scripts, prepare: undefined };
  writeFileSync(join(source, "package.json"), JSON.stringify({ ...manifest, scripts }, undefined, 2));
  const printed = execFileSync("npm", ["pack", source, "--offline", "--json"], { cwd: directory, encoding: "utf8" });
  const [found] = Object.values(JSON.parse(printed) as Record<string, Packed & { readonly filename: string }>);
  if (found === undefined) throw new Error(`npm pack names no tarball: ${printed}`);
  return { tarball: join(directory, found.filename), source, size: found.size, files: found.files };
}
