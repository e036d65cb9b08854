/** Creates files and directories. Errors such as a full disk become one line with path and reason, for users to fix. */
import { mkdirSync, mkdtempSync, renameSync, statSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { getSystemErrorMap } from "node:util";
import { LauncherError } from "./errors.ts";

/** The reason of a system error, without the name of the system call. */
function reasonOf(error: unknown): string {
  const { errno, message } = error as NodeJS.ErrnoException;
  return getSystemErrorMap().get(errno ?? 0)?.[1] ?? message;
}

/** @throws {LauncherError} */
function attempt<Result>(what: string, work: () => Result): Result {
  try {
    return work();
  } catch (error) {
    throw error instanceof LauncherError ? error : new LauncherError(`${what}: ${reasonOf(error)}`);
  }
}

const isDirectory = (path: string): boolean => statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;

/**
 * Creates a directory with its parents, for this user alone. Existing directories keep their modes. Node's own
 * `recursive` never returns on file systems that report a new name as missing, such as `/proc`.
 * @throws {LauncherError}
 */
export function makeDirectory(path: string): void {
  attempt(`${path} cannot be created`, () => {
    if (isDirectory(path)) return;
    const parent = dirname(path);
    if (parent !== path) makeDirectory(parent);
    try {
      mkdirSync(path, { mode: 0o700 });
    } catch (error) {
      // Another start may have created it meanwhile.
      if (!isDirectory(path)) throw error;
    }
  });
}

/** @param prefix the beginning of the path. @throws {LauncherError} */
export const makeTemporaryDirectory = (prefix: string): string =>
  attempt(`${prefix}* cannot be created`, () => mkdtempSync(prefix));

/** Writes a file atomically, through a rename. @param mode the permissions of a new file. @throws {LauncherError} */
export function writeFile(path: string, text: string | Uint8Array, mode = 0o666): void {
  attempt(`${path} cannot be written`, () => {
    const draft = `${path}.new`;
    writeFileSync(draft, text, { mode });
    renameSync(draft, path);
  });
}
