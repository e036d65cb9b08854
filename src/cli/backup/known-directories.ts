/** The directories in which this user's `synod backup` has last saved API tokens. They are listed in a file of the user. */
import { mkdir, readFile, rename, writeFile } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";

/** A job that makes a new directory for each day must not make the list grow for ever. */
const mostDirectories = 8;

function listFile(): string | null {
  const { XDG_STATE_HOME: state, LOCALAPPDATA: ofWindows, HOME: home } = process.env;
  const base = state || ofWindows || (home && join(home, ".local", "state"));
  return base ? join(base, "synod", "backup-directories") : null;
}

export async function knownDirectories(): Promise<readonly string[]> {
  const file = listFile();
  const text = file === null ? "" : await readFile(file, "utf8").catch(() => "");
  return text.split("\n").filter((line) => line !== "");
}

/** Never throws, because a backup is good without it, as in a container whose home is read-only. */
export async function rememberDirectory(directory: string): Promise<void> {
  const file = listFile();
  if (file === null) return;
  const latest = [...new Set([resolve(directory), ...(await knownDirectories())])].slice(0, mostDirectories);
  const partial = `${file}.${process.pid}`;
  await mkdir(dirname(file), { recursive: true, mode: 0o700 })
    .then(async () => writeFile(partial, `${latest.join("\n")}\n`))
    .then(async () => rename(partial, file))
    .catch(() => undefined);
}
