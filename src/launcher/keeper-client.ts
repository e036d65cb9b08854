/**
 * Starts `keeper.ts`, a helper process that holds the lock on a data directory. When the launcher ends, the keeper
 * kills the processes and removes the directories that were registered here.
 */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { LauncherError } from "./errors.ts";
import { keeperProgram } from "./programs.ts";
import { signalProcess } from "./signal-process.ts";

export class Keeper {
  readonly #process: ChildProcess;
  readonly #ended: Promise<unknown>;
  readonly #pids = new Set<number>();

  /** Locks the file. @throws {LauncherError} when another launcher holds the lock. */
  static async lock(file: string, directory: string): Promise<Keeper> {
    const args = ["--no-warnings", keeperProgram, file];
    // The keeper gets its own process group, so that Ctrl-C reaches only the launcher.
    const child = spawn(process.execPath, args, { stdio: ["pipe", "pipe", "inherit"], detached: true });
    const lines = createInterface({ input: child.stdout });
    const [answer] = (await Promise.race([once(lines, "line"), once(child, "exit")])) as [unknown];
    if (answer === "locked") return new Keeper(child);
    if (answer === "held")
      throw new LauncherError(`another Synod is running on ${directory}. For a second one, add --data DIR`);
    throw new LauncherError(
      `${file} cannot be locked: ${typeof answer === "string" ? answer : "the keeper has ended"}`,
    );
  }

  private constructor(child: ChildProcess) {
    this.#process = child;
    this.#ended = once(child, "exit").then(() => {
      // The keeper usually kills the processes itself. If it died first, they must not use the data without the lock.
      for (const pid of this.#pids) signalProcess(pid, "SIGKILL");
    });
    // Ignores errors of writing to a keeper that has ended.
    child.stdin?.on("error", () => undefined);
  }

  get child(): ChildProcess {
    return this.#process;
  }

  keep(pid: number): void {
    this.#pids.add(pid);
    this.#process.stdin?.write(`+${pid}\n`);
  }

  forget(pid: number): void {
    this.#pids.delete(pid);
    this.#process.stdin?.write(`-${pid}\n`);
  }

  /** Removes a directory with its content when the launcher ends. @param directory an absolute path. */
  remove(directory: string): void {
    this.#process.stdin?.write(`${JSON.stringify(directory)}\n`);
  }

  /** Kills the remaining processes, releases the lock, and removes the registered directories. */
  async release(): Promise<void> {
    this.#process.stdin?.end();
    await this.#ended;
  }
}
