/**
 * Puts the command `synod` into the clone's `node_modules/.bin`, so that one line of the manual finds it in a clone and
 * in a project. npm links the commands of dependencies there, but not a package's own.
 */
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";

export function linkCommand(root: string): void {
  const folder = join(root, "node_modules/.bin");
  mkdirSync(folder, { recursive: true });
  // On Windows, this may be a link from a build in WSL, and a write would follow it.
  rmSync(join(folder, "synod"), { force: true });
  if (process.platform === "win32") {
    // A link needs privileges on Windows. One script serves cmd.exe and PowerShell, and the other Git Bash.
    writeFileSync(join(folder, "synod.cmd"), String.raw`@node "%~dp0..\..\dist\synod.js" %*`);
    writeFileSync(join(folder, "synod"), '#!/bin/sh\nexec node "$(dirname "$0")/../../dist/synod.js" "$@"\n');
    return;
  }
  symlinkSync("../../dist/synod.js", join(folder, "synod"));
}
