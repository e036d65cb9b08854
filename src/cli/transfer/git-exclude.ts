/** Keeps a new export out of git, because it has every value of its keys. */
import { execFile } from "node:child_process";
import { appendFile, mkdir } from "node:fs/promises";
import { basename, dirname, resolve } from "node:path";
import { promisify } from "node:util";
import { log } from "../../program/output.ts";
import { quoted } from "../quoted.ts";

/** Lists the file in its repository's `info/exclude`. Does nothing without git, or outside of a repository. */
export async function excludeFromGit(path: string): Promise<void> {
  const [cwd, name] = [dirname(resolve(path)), basename(path)];
  const git = async (...args: readonly string[]): Promise<string | null> =>
    promisify(execFile)("git", args, { cwd }).then(
      ({ stdout }) => stdout,
      () => null,
    );
  const [list, folder = ""] =
    (await git("rev-parse", "--git-path", "info/exclude", "--show-prefix"))?.split("\n") ?? [];
  if (list === undefined || (await git("check-ignore", "--no-index", "--", name)) !== null) return;
  await mkdir(dirname(resolve(cwd, list)), { recursive: true });
  await appendFile(resolve(cwd, list), `\n/${(folder + name).replaceAll(/[\\*?[ ]/g, "\\$&")}\n`);
  log(`synod: git ignores this export. To commit it, run: git add --force ${quoted(path)}`);
}
