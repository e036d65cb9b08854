/**
 * Tracks the processes, directories and sockets of a benchmark, and releases them when it ends, fails or is
 * interrupted. If the benchmark is killed, the launchers' keeper process cleans up.
 */
import { spawn, type ChildProcess, type StdioOptions } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Keeper } from "../../../src/launcher/keeper-client.ts";
import { RuntimeLog } from "./runtime-log.ts";

/** How long a process may take to end by itself before it is killed. */
const stopTimeoutMs = 5_000;

export class Resources {
  readonly directory: string;
  readonly keeper: Keeper;
  readonly log = new RuntimeLog();
  readonly #undo: (() => void | Promise<void>)[] = [];
  #ending: Promise<void> | undefined;

  static async open(): Promise<Resources> {
    const directory = mkdtempSync(join(tmpdir(), "synod-bench-"));
    return new Resources(directory, await Keeper.lock(join(directory, "lock"), directory));
  }

  private constructor(directory: string, keeper: Keeper) {
    this.directory = directory;
    this.keeper = keeper;
    keeper.remove(directory);
    const interrupt = (): void => void this.end().finally(() => process.exit(1));
    for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
      // A second Ctrl-C must not end the clean-up, so the listener is removed last.
      process.on(signal, interrupt);
      this.add(() => void process.off(signal, interrupt));
    }
    // The keeper may have been killed.
    this.add(() => rmSync(directory, { recursive: true, force: true }));
    this.add(() => keeper.release());
  }

  /** @param undo called at the end, in the opposite order. */
  add(undo: () => void | Promise<void>): void {
    this.#undo.push(undo);
  }

  subdirectory(name: string): string {
    const path = join(this.directory, name);
    mkdirSync(path, { recursive: true });
    return path;
  }

  /** Starts a process in its own group, so that only the benchmark receives Ctrl-C. `signal` stops it. */
  spawn(
    command: string,
    args: readonly string[],
    stdio: StdioOptions,
    signal: NodeJS.Signals,
    env = process.env,
  ): ChildProcess {
    const child = spawn(command, args, { stdio, detached: true, env });
    // A failed start is detected below, by the missing process id.
    child.on("error", () => undefined);
    const { pid } = child;
    if (pid === undefined) throw new Error(`${command} cannot be started`);
    this.keeper.keep(pid);
    const ended = once(child, "close").then(() => this.keeper.forget(pid));
    this.add(async () => {
      child.kill(signal);
      const timer = setTimeout(() => child.kill("SIGKILL"), stopTimeoutMs);
      await ended;
      clearTimeout(timer);
    });
    return child;
  }

  /** True from the first signal or call of `end` on. */
  get isEnding(): boolean {
    return this.#ending !== undefined;
  }

  async end(): Promise<void> {
    this.#ending ??= this.#endAll();
    return this.#ending;
  }

  async #endAll(): Promise<void> {
    for (let step = this.#undo.pop(); step !== undefined; step = this.#undo.pop()) await step();
  }
}
