/** Runs one of several commands by its name. `npm run bench` and `npm run suite` use it. */
import { fileURLToPath } from "node:url";
import { keepFilesInCheckout } from "../test/support/own-files.ts";

export interface Entry {
  readonly summary: string;
  /** A shell command, which runs in the repository's root. It gets the arguments that follow the name, and Node as `$0`. */
  readonly command: string;
}

/** The command that runs a TypeScript file. @param args Node's flags, and then the file. */
export const node = (args: string): string => `exec "$0" ${args}`;

/** Replaces this process by the chosen command, so that the command gets all signals and sets the exit code. */
export function runMenu(script: string, entries: Readonly<Record<string, Entry>>): void {
  const [name = "--help", ...args] = process.argv.slice(2);
  const entry = Object.hasOwn(entries, name) ? entries[name] : undefined;
  if (entry !== undefined) {
    process.chdir(fileURLToPath(new URL("..", import.meta.url)));
    if (process.execve === undefined) throw new Error(`npm run ${script} needs a POSIX shell. On Windows, use WSL.`);
    keepFilesInCheckout();
    process.execve("/bin/sh", ["sh", "-c", `${entry.command} "$@"`, process.execPath, ...args]);
  }
  const width = Math.max(...Object.keys(entries).map(({ length }) => length));
  const lines = Object.entries(entries).map(([one, { summary }]) => `  ${one.padEnd(width)}  ${summary}`);
  const usage = `Usage: npm run ${script} -- NAME [flags]\n\n${lines.join("\n")}`;
  if (name === "--help" || name === "-h") console.log(usage);
  else {
    console.error(`${script}: there is no "${name}". Choose a name from this list.\n\n${usage}`);
    process.exitCode = 2;
  }
}
