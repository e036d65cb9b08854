/**
 * Restarts the runtime of a local Synod that has run out of file descriptors (SPEC G44). workerd has no limit on
 * connections, and exits when it cannot accept one. Any other end of the runtime is final.
 */
import { setTimeout as sleep } from "node:timers/promises";
import type { RuntimeProcess } from "./process.ts";

/** Keeps a lasting flood of connections from causing restarts without a break. */
const restartPauseMs = 250;

const restartMessage =
  "synod: the runtime has run out of file descriptors, and starts again. Open fewer connections at once, or raise `ulimit -n`";

export class Supervisor {
  /** Resolves with a description when the runtime has ended, and is not restarted. Never rejects. */
  readonly ended: Promise<string>;
  #runtime: RuntimeProcess;
  /** Settles when the latest restart is over. */
  #restarted: Promise<void> = Promise.resolve();
  #isStopped = false;

  /** @param start starts another process with the same port and data. Null: the runtime is never restarted. */
  constructor(first: RuntimeProcess, start: (() => Promise<RuntimeProcess>) | null, log: (line: string) => void) {
    this.#runtime = first;
    this.ended = start === null ? first.ended : this.#supervise(start, log);
  }

  /** The current process, or the last one. */
  get runtime(): RuntimeProcess {
    return this.#runtime;
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#restarted.catch(() => undefined);
    await this.#runtime.stop();
  }

  async #supervise(start: () => Promise<RuntimeProcess>, log: (line: string) => void): Promise<string> {
    for (;;) {
      const end = await this.#runtime.ended;
      if (this.#isStopped || !this.#runtime.hasRunOutOfFiles) return end;
      log(restartMessage);
      this.#restarted = this.#restart(start);
      try {
        await this.#restarted;
      } catch (error) {
        log(`synod: the runtime cannot be started again: ${(error as Error).message}`);
        return end;
      }
    }
  }

  async #restart(start: () => Promise<RuntimeProcess>): Promise<void> {
    await sleep(restartPauseMs);
    if (!this.#isStopped) this.#runtime = await start();
  }
}
