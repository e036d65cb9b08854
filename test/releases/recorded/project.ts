/** The project that `synod init` of a release wrote. `scripts/check-init.ts` runs it with the current package. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { readArchive, unpack, writeArchive } from "./archive.ts";
import { lastRelease, type Release } from "./versions.ts";

/** The project of 0.9.0 pins the lowest tools that the manual names. */
export const releasesWithProject: readonly Release[] = ["0.9.0", lastRelease];

const packageOf = (version: Release): string => `vendor/synod-${version}.tgz`;

/** Stores all files except the project's copy of the package. */
export function storeProject(version: Release, checkout: string): void {
  const directory = mkdtempSync(join(tmpdir(), "synod-released-"));
  const project = join(directory, "my-app");
  try {
    execFileSync(process.execPath, ["scripts/build.ts"], { cwd: checkout });
    execFileSync(process.execPath, ["dist/synod.js", "init", project], { cwd: checkout });
    const files = readdirSync(project, { recursive: true, encoding: "utf8" })
      .filter((path) => path !== packageOf(version) && statSync(join(project, path)).isFile())
      .map((path) => ({ path, bytes: readFileSync(join(project, path)) }));
    writeArchive(version, "project", { stoppedAt: Date.now(), notes: null, files });
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Writes the project unchanged, with `tarball` in the place of the release's package. */
export function unpackProject(version: Release, tarball: string, directory: string): void {
  const current = { path: packageOf(version), bytes: readFileSync(tarball) };
  unpack({ files: [...readArchive(version, "project").files, current] }, directory);
}
