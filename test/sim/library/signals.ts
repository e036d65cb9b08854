/**
 * Checks the signals of locks, elections, leases and jobs. None is live after its right has ended (G1), and none aborts
 * because of a single failed request (G3).
 */
import { violated } from "../violated.ts";
import type { World } from "../world.ts";
import type { ClientProcess } from "./client-process.ts";
import { longestDelayMs } from "./link.ts";

export interface Right {
  readonly process: ClientProcess;
  /** For messages, such as "the lock a with token 7". */
  readonly name: string;
  readonly signal: AbortSignal;
  readonly ttlMs: number;
  /** Whether it has truly ended. */
  readonly hasEnded: () => boolean;
  /** Whether another client has ended it on purpose, which its holder cannot know at once. */
  readonly isBroken?: () => boolean;
}

export class Signals {
  readonly #world: World;
  /** The rights whose signals have not sent their event. */
  readonly #open = new Set<Right>();

  constructor(world: World) {
    this.#world = world;
  }

  /** Follows a right that the library has just given to a program. @returns what to call before the program ends it. */
  follow(right: Right): () => void {
    const { process, name, signal, ttlMs } = right;
    const world = this.#world;
    // A late response to the request for it may have used up most of its first time to live.
    const excusedUntil = process.troubles.since(world.now - longestDelayMs) > 0 ? world.now + ttlMs : 0;
    let isWanted = true;
    world.count("right-given", `${process.name} ${name}`);
    const onAbort = (): void => {
      if (!this.#open.delete(right) || !isWanted || right.isBroken?.() === true) return;
      world.count("right-lost", `${process.name} ${name}`);
      const isExcused = process.troubles.since(world.now - ttlMs) > 1 || world.now < excusedUntil;
      if (!isExcused) world.fail(new Error(`[G3] ${process.name} lost ${name} after at most one failed request`));
    };
    this.#open.add(right);
    if (signal.aborted) onAbort();
    signal.addEventListener("abort", onAbort);
    this.check();
    return () => {
      isWanted = false;
    };
  }

  /** Stops following the signal of a job whose handler has ended. */
  forget(signal: AbortSignal): void {
    for (const right of this.#open) if (right.signal === signal) this.#open.delete(right);
  }

  check(): void {
    for (const right of this.#open) {
      const { process, name, signal, ttlMs } = right;
      if (!process.isRunning || right.isBroken?.() === true || !right.hasEnded()) continue;
      // The timers of a process that has paused may be late. Then reading the signal must reveal the loss.
      const hasPaused = process.pausedUntil > this.#world.now - ttlMs;
      if (hasPaused && process.enter(() => signal.aborted)) this.#world.count("signal-read-after-pause", process.name);
      else
        violated(
          "G1",
          `${process.name} has a live signal${hasPaused ? " after a pause" : ""} for ${name}, which has ended`,
        );
    }
  }
}
