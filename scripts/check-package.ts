/**
 * `npm run suite -- package`: packs the package, prints its sizes, follows its links and pointers, and runs publint
 * and attw on the tarball. `test/package/package.slow.test.ts` enforces the limit of the tarball's size.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempDisposableSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { deadEnds } from "./package/dead-ends.ts";
import { manualFiles } from "../src/cli/init/manual.ts";
import { pack } from "./package/pack.ts";

const kB = (bytes: number): string => `${(bytes / 1000).toFixed(1)} kB`;

using temporary = mkdtempDisposableSync(join(tmpdir(), "synod-package-"));
const directory = temporary.path;
const { tarball, source, size, files } = await pack(directory);
const paths = files.map(({ path }) => path);
for (const path of paths.filter((one) => one.startsWith("dist/"))) {
  const bytes = readFileSync(join(source, path));
  console.log(`${path.padEnd(20)}${kB(bytes.length).padStart(10)}${kB(gzipSync(bytes).length).padStart(10)} gzipped`);
}
console.log(`${files.length} files, ${kB(size)} packed\n`);

const unbuilt = paths.filter((path) => !/^(dist\/|package\.json$)/.test(path));
assert.deepEqual(
  unbuilt.toSorted(),
  manualFiles(join(import.meta.dirname, "..")),
  "npm and synod init must pack the same files",
);
const dead = deadEnds(paths, (path) => readFileSync(join(source, path), "utf8"));
console.log([...dead, `${dead.length} links and pointers lead nowhere in the package\n`].join("\n"));
if (dead.length > 0) process.exitCode = 1;

for (const [tool, ...args] of [
  ["publint", "run", tarball, "--strict"],
  ["attw", tarball, "--profile", "esm-only", "--format", "table-flipped", "--no-definitely-typed"],
] as const) {
  const { status, error } = spawnSync(tool, args, { stdio: "inherit" });
  if (error !== undefined) console.error(`${tool} cannot be started: run npm ci, then npm run suite -- package`);
  if (status !== 0) process.exitCode = 1;
}
