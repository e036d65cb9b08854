/** Decides what happens to a test that lacks an outside program or a release. A developer's run skips it, but CI fails. */
import { spawnSync } from "node:child_process";

/**
 * @param why what is missing, and how to get it. Null: nothing.
 * @returns whether the test must be skipped.
 * @throws {Error} with `CI=true`, if something is missing.
 */
export function isMissing(why: string | null): boolean {
  if (why === null) return false;
  if (process.env["CI"] === "true") throw new Error(`With CI=true, this test may not be skipped: ${why}`);
  console.warn(`SKIPPED: ${why}`);
  return true;
}

/** @param debianPackages what to install if `found` is false. @throws {Error} as `isMissing` does. */
export const isInstalled = (found: boolean, debianPackages: string): boolean =>
  !isMissing(found ? null : `a program is missing: apt-get install ${debianPackages}`);

/** Whether the program is on the PATH. @throws {Error} as `isMissing` does. */
export const hasProgram = (program: string, debianPackage: string = program): boolean =>
  isInstalled(spawnSync("sh", ["-c", 'command -v "$0"', program]).status === 0, debianPackage);
