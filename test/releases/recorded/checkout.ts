/** Extracts the source of a release from the git history into `.releases`, so that tests can build and run it. */
import { execFile } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { commits, type Release } from "./versions.ts";
import { isMissing } from "../../support/missing.ts";

const run = promisify(execFile);
const root = resolve(import.meta.dirname, "../../..");

/** It is inside the repository, so that its files find `node_modules`. Git ignores it. */
export const releasesDirectory: string = join(root, ".releases");

/** The packages that become part of a release's Worker. */
const bundled = ["croner", "hono", "ipaddr.js", "jose", "preact", "re2js", "valibot"];

/** The commit of a release is not in this copy of the repository. */
export class MissingHistory extends Error {
  override readonly name = "MissingHistory";

  constructor(version: Release) {
    super(
      `Synod ${version} is built from commit ${commits[version].slice(0, 7)}, which git does not find here. ` +
        "In a shallow clone, run `git fetch --unshallow`. A copy without .git must be replaced by a clone.",
    );
  }
}

/** Whether a test must be skipped after this error of `sourceOf` or `checkoutOf`. @throws {Error} in CI instead. */
export const isMissingRelease = (error: unknown): error is MissingHistory =>
  error instanceof MissingHistory && isMissing(error.message);

/**
 * For a test that only imports modules of a release. It installs nothing and needs no network, so those modules may get
 * the repository's versions of packages.
 * @returns the directory of the release. Later calls reuse it. @throws {MissingHistory}
 */
export async function sourceOf(version: Release): Promise<string> {
  const checkout = join(releasesDirectory, `${version}-${commits[version].slice(0, 7)}`);
  if (!existsSync(checkout)) await extract(version, checkout);
  return checkout;
}

/** Like `sourceOf`, and installs the packages of the release's Worker if the repository has other versions of them. */
export async function checkoutOf(version: Release): Promise<string> {
  const checkout = await sourceOf(version);
  if (!hasItsPackages(checkout)) await installBundled(checkout);
  return checkout;
}

async function extract(version: Release, checkout: string): Promise<void> {
  const commit = commits[version];
  await run("git", ["cat-file", "-e", `${commit}^{commit}`], { cwd: root }).catch(() => {
    throw new MissingHistory(version);
  });
  mkdirSync(releasesDirectory, { recursive: true });
  const partial = mkdtempSync(`${checkout}-`);
  try {
    const archive = join(partial, "source.tar");
    await run("git", ["archive", "--output", archive, commit], { cwd: root });
    await run("tar", ["-xf", archive, "-C", partial]);
    rmSync(archive);
    renameSync(partial, checkout);
  } catch (error) {
    rmSync(partial, { recursive: true, force: true });
    // Another process may have extracted the same release at the same time.
    if (!existsSync(checkout)) throw error;
  }
}

/**
 * Installs the bundled packages of the release's lockfile. The checkout takes all other packages from the repository,
 * because a whole installation has 800 MB. Another process may do the same, so the result appears in one step.
 */
async function installBundled(checkout: string): Promise<void> {
  const { packages } = JSON.parse(readFileSync(join(checkout, "package-lock.json"), "utf8")) as Lockfile;
  const names = bundled.filter((name) => `node_modules/${name}` in packages);
  const locked = names.map((name) => [`node_modules/${name}`, packages[`node_modules/${name}`]] as const);
  const devDependencies = Object.fromEntries(names.map((name) => [name, packages[`node_modules/${name}`]?.version]));
  const lockfile = { lockfileVersion: 3, packages: { "": { devDependencies }, ...Object.fromEntries(locked) } };
  const partial = mkdtempSync(`${checkout}-`);
  try {
    writeFileSync(join(partial, "package.json"), JSON.stringify({ devDependencies }));
    writeFileSync(join(partial, "package-lock.json"), JSON.stringify(lockfile));
    await run("npm", ["ci", "--include=dev", "--legacy-peer-deps", "--ignore-scripts", "--no-audit"], { cwd: partial });
    renameSync(join(partial, "node_modules"), join(checkout, "node_modules"));
  } catch (error) {
    if (!hasItsPackages(checkout)) throw error;
  } finally {
    rmSync(partial, { recursive: true, force: true });
  }
}

interface Lockfile {
  readonly packages: Readonly<Record<string, { readonly version: string }>>;
}

interface Manifest {
  readonly version?: string;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly devDependencies?: Readonly<Record<string, string>>;
}

function manifestIn(directory: string): Manifest | undefined {
  const file = join(directory, "package.json");
  return existsSync(file) ? (JSON.parse(readFileSync(file, "utf8")) as Manifest) : undefined;
}

/** Whether the release would be bundled with the versions of packages that it pins. */
function hasItsPackages(checkout: string): boolean {
  const { dependencies, devDependencies } = manifestIn(checkout) ?? {};
  const pinned = { ...dependencies, ...devDependencies };
  return bundled.every((name) => {
    const found = manifestIn(join(checkout, "node_modules", name)) ?? manifestIn(join(root, "node_modules", name));
    return pinned[name] === undefined || pinned[name] === found?.version;
  });
}
