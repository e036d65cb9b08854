/**
 * `npm run suite -- package`: packs the package, prints its sizes, and runs publint and attw on the tarball.
 * `test/processes/package.test.ts` enforces the limit of the tarball's size.
 */
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { pack } from "./package/pack.ts";

const kB = (bytes: number): string => `${(bytes / 1000).toFixed(1)} kB`;

const directory = mkdtempSync(join(tmpdir(), "synod-package-"));
try {
  const { tarball, source, size, files } = await pack(directory);
  for (const { path } of files) {
    const bytes = readFileSync(join(source, path));
    console.log(`${path.padEnd(20)}${kB(bytes.length).padStart(10)}${kB(gzipSync(bytes).length).padStart(10)} gzipped`);
  }
  console.log(`${files.length} files, ${kB(size)} packed\n`);
  for (const [tool, ...args] of [
    ["publint", "run", tarball, "--strict"],
    ["attw", tarball, "--profile", "esm-only", "--format", "table-flipped", "--no-definitely-typed"],
  ] as const) {
    const { status, error } = spawnSync(tool, args, { stdio: "inherit" });
    if (error !== undefined) console.error(`${tool} cannot be started: run npm ci, then npm run suite -- package`);
    if (status !== 0) process.exitCode = 1;
  }
} finally {
  rmSync(directory, { recursive: true, force: true });
}
