/**
 * Locks a file until this process ends. The kernel releases the lock, whereas a pid file could name another process
 * after a crash. Node has no `flock`, so this file takes whichever of two locks are available: SQLite's file lock (Node
 * 22.13 or newer), which also holds between containers, and an abstract socket (Linux), which Node 20 can take too.
 */
import { once } from "node:events";
import { fstatSync, openSync, readFileSync } from "node:fs";
import { createServer } from "node:net";
import { setTimeout as pause } from "node:timers/promises";

/** How long to wait for the lock. Just after a local Synod has ended, its `keeper.ts` may still hold it. */
const timeoutMs = 1_500;
const sqliteBusy = 5;
/**
 * The full length of a socket name. Names are padded to it: Node 20 pads shorter ones, and later versions do not.
 * Bun allows one byte less, so Bun and Node each take a name of their own, and then look for the other's.
 */
const [ownNameBytes, otherNameBytes] = "bun" in process.versions ? [107, 108] : [108, 107];

/** @returns the lock, or why it is not available: `held`, or an error message. */
export async function lockFile(file: string): Promise<{ readonly close: () => void } | string> {
  const sqlite = await import("node:sqlite").catch(() => null);
  const hasSockets = process.platform === "linux";
  if (sqlite === null && !hasSockets) return "this system needs Node 22.13 or newer";
  try {
    if (hasSockets && !(await takeSocket(file))) return "held";
    const database = sqlite === null ? null : new sqlite.DatabaseSync(file);
    database?.exec(`PRAGMA busy_timeout = ${timeoutMs}; BEGIN EXCLUSIVE`);
    return { close: () => database?.close() };
  } catch (error) {
    return (error as { readonly errcode?: number }).errcode === sqliteBusy ? "held" : (error as Error).message;
  }
}

async function takeSocket(file: string): Promise<boolean> {
  // The descriptor stays open, so that no other file gets this inode.
  const { dev, ino } = fstatSync(openSync(file, "a"), { bigint: true });
  const nameOf = (bytes: number): string => `\0synod-${dev}-${ino}`.padEnd(bytes, "-");
  const deadline = performance.now() + timeoutMs;
  do {
    const server = createServer((socket) => socket.destroy()).unref();
    try {
      await once(server.listen(nameOf(ownNameBytes)), "listening");
      if (!isListed(nameOf(otherNameBytes))) return true;
      server.close();
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EADDRINUSE") throw error;
    }
    await pause(25);
  } while (performance.now() < deadline);
  return false;
}

/** Whether the kernel lists an abstract socket of this name. Without `/proc`, the other locks must do. */
function isListed(name: string): boolean {
  try {
    return readFileSync("/proc/net/unix", "utf8").includes(` ${name.replace("\0", "@")}\n`);
  } catch {
    return false;
  }
}
