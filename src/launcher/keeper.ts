/**
 * The keeper: a helper process of each launcher, the program that runs a local Synod. It holds the lock on the data
 * directory. When the launcher ends, for any reason, the keeper kills the remaining runtimes, releases the lock, and
 * removes temporary directories. The keeper notices that end because its standard input closes.
 */
import { rmSync } from "node:fs";
import { createInterface } from "node:readline";
import { lockFile } from "./file-lock.ts";
import { signalProcess } from "./signal-process.ts";

/** How long to wait until killed runtimes disappear. Without a parent that collects them, they stay as zombies. */
const exitTimeoutMs = 2_000;

async function waitUntilGone(pids: ReadonlySet<number>): Promise<void> {
  const deadline = performance.now() + exitTimeoutMs;
  while (performance.now() < deadline && [...pids].some((pid) => signalProcess(pid, 0))) {
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
}

// The keeper prints `locked`. If it cannot lock, it prints `held` or an error, and ends. Each input line is `+pid`
// (kill this process at the end), `-pid` (it has ended), or `"path"` as JSON (remove this directory at the end).
const lock = lockFile(process.argv[2] ?? "");
if (typeof lock === "string") {
  process.stdout.write(`${lock}\n`);
} else {
  process.stdout.write("locked\n");
  const pids = new Set<number>();
  const directories: string[] = [];
  for await (const line of createInterface({ input: process.stdin })) {
    const pid = Number(line.slice(1));
    if (line.startsWith('"')) directories.push(JSON.parse(line) as string);
    else if (line.startsWith("+")) pids.add(pid);
    else pids.delete(pid);
  }
  for (const pid of pids) signalProcess(pid, "SIGKILL");
  await waitUntilGone(pids);
  // The lock file may be in one of the directories, and Windows cannot delete an open file.
  lock.close();
  for (const directory of directories) rmSync(directory, { recursive: true, force: true });
}
