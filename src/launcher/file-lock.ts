/**
 * Locks a file until this process ends. The kernel releases the lock, whereas a pid file could name another process
 * after a crash. Node has no `flock`, so this takes SQLite's lock of the file, which also holds between containers.
 */
import { DatabaseSync } from "node:sqlite";

/** How long to wait for the lock. Just after a local Synod has ended, its `keeper.ts` may still hold it. */
const timeoutMs = 1_500;
const sqliteBusy = 5;

/** @returns the lock, or why it is not available: `held`, or an error message. */
export function lockFile(file: string): { readonly close: () => void } | string {
  try {
    const database = new DatabaseSync(file);
    database.exec(`PRAGMA busy_timeout = ${timeoutMs}; BEGIN EXCLUSIVE`);
    return database;
  } catch (error) {
    return (error as { readonly errcode?: number }).errcode === sqliteBusy ? "held" : (error as Error).message;
  }
}
