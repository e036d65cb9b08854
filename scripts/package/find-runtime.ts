/**
 * Finds the runtime (workerd) for `synod start`: in SYNOD_WORKERD, in the user's project, or in Synod's cache. Otherwise
 * npm installs the pinned version into the cache, with the user's registry and proxy. Never changes the project.
 */
import { spawnSync } from "node:child_process";
import { existsSync, renameSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { homedir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { LauncherError } from "../../src/launcher/errors.ts";
import { makeDirectory, makeTemporaryDirectory, writeFile } from "../../src/launcher/files.ts";

export interface Pinned {
  readonly version: string;
  readonly compatibilityDate: string;
}

interface SearchContext {
  readonly project: string;
  readonly environment: NodeJS.ProcessEnv;
  readonly log: (line: string) => void;
}

const alternatives = "install the package workerd in your project, or set SYNOD_WORKERD to a workerd binary";

/** @returns the path of the binary. @throws {LauncherError} */
export function findRuntime(pinned: Pinned, { project, environment, log }: SearchContext): string {
  const { SYNOD_WORKERD: named = "", XDG_CACHE_HOME: caches = "" } = environment;
  if (named !== "") {
    if (existsSync(named)) return resolve(named);
    throw new LauncherError(`SYNOD_WORKERD names ${named}, which does not exist: correct or unset it`);
  }
  const own = binaryIn(project, pinned);
  if (own !== null) return own;
  const cache = resolve(caches === "" ? defaultCaches() : caches, "synod", `workerd-${pinned.version}`);
  if (!existsSync(cache)) {
    const draft = makeDraft(cache);
    log(`synod: downloading the runtime once: workerd ${pinned.version}, about 160 MB, into ${cache}`);
    download(pinned, draft, cache, environment);
  }
  const cached = binaryIn(cache, pinned);
  if (cached === null) throw new LauncherError(`${cache} has no runtime for this machine: delete it, and start again`);
  return cached;
}

function defaultCaches(): string {
  try {
    return join(homedir(), ".cache");
  } catch {
    throw new LauncherError(`there is no home directory to download the runtime into: ${alternatives}`);
  }
}

/** Creates a directory beside the cache. That fails in a container with a read-only root. */
function makeDraft(cache: string): string {
  try {
    makeDirectory(dirname(cache));
    return makeTemporaryDirectory(`${cache}-draft-`);
  } catch (error) {
    throw new LauncherError(`${(error as Error).message}. To start without a download, ${alternatives}`);
  }
}

/** @returns null if the folder has no runtime, or one that is too old. */
function binaryIn(folder: string, pinned: Pinned): string | null {
  try {
    // The package's `bin` may be a script. Its default export is the binary.
    const found = createRequire(join(folder, "package.json"))("workerd") as Pinned & { readonly default: string };
    return found.compatibilityDate >= pinned.compatibilityDate && existsSync(found.default) ? found.default : null;
  } catch {
    return null;
  }
}

/** Installs into the draft and renames it, so that the cache never holds half of a runtime. */
function download(pinned: Pinned, draft: string, cache: string, env: NodeJS.ProcessEnv): void {
  try {
    writeFile(join(draft, "package.json"), JSON.stringify({ dependencies: { workerd: pinned.version } }));
    // Through a shell, because npm is a script on Windows. The text is constant.
    const install = "npm install --prefix . --include=optional --ignore-scripts --no-audit --no-fund --loglevel=error";
    const { status, stderr } = spawnSync(install, { shell: true, cwd: draft, env, encoding: "utf8" });
    // npm also succeeds if the optional package with the binary could not be installed.
    if (status !== 0 || binaryIn(draft, pinned) === null) {
      const advice = "try again, or set SYNOD_WORKERD to a workerd binary";
      throw new LauncherError(`npm could not install workerd ${pinned.version}: ${advice}\n${stderr}`.trimEnd());
    }
    renameSync(draft, cache);
  } catch (error) {
    // Another start may have filled the cache in the meantime.
    if (!existsSync(cache)) throw error;
  } finally {
    rmSync(draft, { recursive: true, force: true });
  }
}
