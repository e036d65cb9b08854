/** The worker processes of a chaos run. They are killed, terminated, and suspended for longer than their lease. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as delay } from "node:timers/promises";
import { integerBetween, type Random } from "../../../../src/support/random.ts";

const signals = ["SIGKILL", "SIGKILL", "SIGTERM", "SIGSTOP"] as const;
const suspendedMs = 12_000;

export class Workers<Printed> {
  readonly seen: Printed[] = [];
  /** The signals that were sent as faults. */
  readonly faults: string[] = [];
  /** The exit codes of the processes that no signal killed. */
  readonly exitCodes: number[] = [];
  readonly #calm = new AbortController();
  readonly #over = new AbortController();
  readonly #lives: Promise<void>[] = [];
  readonly #script: string;

  /** @param script a file of this folder that prints lines of JSON. */
  constructor(script: string) {
    this.#script = join(import.meta.dirname, script);
  }

  /** Keeps one process running until `stop`. */
  start(args: readonly string[], random: Random): void {
    const live = async (): Promise<void> => {
      while (!this.#over.signal.aborted) await this.#runOne(args, random);
    };
    this.#lives.push(live());
  }

  /** No further faults. */
  calm(): void {
    this.#calm.abort();
  }

  async stop(): Promise<void> {
    this.calm();
    this.#over.abort();
    await Promise.all(this.#lives);
  }

  async #runOne(args: readonly string[], random: Random): Promise<void> {
    // In its own process group, so that the jobs are still finished after Ctrl-C.
    const child = spawn(process.execPath, [this.#script, ...args], {
      stdio: ["pipe", "pipe", "inherit"],
      detached: true,
    });
    const closed = once(child, "close");
    const kill = (): unknown => child.kill("SIGKILL");
    this.#over.signal.addEventListener("abort", kill);
    createInterface({ input: child.stdout }).on("line", (line) => this.seen.push(JSON.parse(line) as Printed));
    while (await this.#stormsAfter(integerBetween(random, 3_000, 15_000))) {
      const signal = signals[integerBetween(random, 0, signals.length - 1)] ?? "SIGKILL";
      if (child.kill(signal)) this.faults.push(`worker: ${signal}`);
      if (signal !== "SIGSTOP") break;
      await this.#stormsAfter(suspendedMs);
      child.kill("SIGCONT");
    }
    const [code] = (await closed) as [number | null];
    if (code !== null) this.exitCodes.push(code);
    this.#over.signal.removeEventListener("abort", kill);
  }

  async #stormsAfter(ms: number): Promise<boolean> {
    return delay(ms, true, { signal: this.#calm.signal }).catch(() => false);
  }
}
