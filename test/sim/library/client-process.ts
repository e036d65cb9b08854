/**
 * A simulated process that uses the client library. It has its own clocks, timers and random numbers (`globals.ts`). It
 * can pause and die. A paused process runs nothing: its timers and its input wait until it continues.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import type { RandomStream } from "../../support/random-stream.ts";
import type { World } from "../world.ts";
import { Troubles } from "./troubles.ts";

/** The process whose code is running. Promises carry it to their continuations. */
export const running = new AsyncLocalStorage<ClientProcess>();

/** `stopped`: as by SIGSTOP, both clocks go on. `asleep`: the machine sleeps, so its monotonic clock and timers stand still. */
export type Pause = "stopped" | "asleep";

export class VirtualTimer {
  isCancelled = false;
}

interface Task {
  readonly isTimer: boolean;
  readonly run: () => void;
}

export class ClientProcess {
  readonly name: string;
  readonly rng: RandomStream;
  /** The source of `crypto.getRandomValues`. */
  readonly entropy: RandomStream;
  readonly troubles: Troubles;
  /** Called when the process dies. */
  readonly onDeath = new Set<() => void>();
  isAlive = true;
  /** The end of the last pause, in virtual ms. */
  pausedUntil = -Infinity;
  /** The error of the wall clock, in ms. */
  wallOffsetMs = 0;
  /** When the wall clock was last set, in virtual ms. */
  clockSetAt = -Infinity;
  readonly #world: World;
  #steadyOrigin: number;
  #isPaused = false;
  #backlog: Task[] = [];

  constructor(world: World, name: string, rng: RandomStream, entropy: RandomStream = rng) {
    this.#world = world;
    this.name = name;
    this.rng = rng;
    this.entropy = entropy;
    this.troubles = new Troubles(world);
    this.#steadyOrigin = world.now;
  }

  get isRunning(): boolean {
    return this.isAlive && !this.#isPaused;
  }

  /** `performance.now()` */
  get steadyMs(): number {
    return this.#world.now - this.#steadyOrigin;
  }

  /** `Date.now()` */
  get wallMs(): number {
    return this.#world.now + this.wallOffsetMs;
  }

  /** Runs code as this process, now. */
  enter<Result>(run: () => Result): Result {
    this.#world.stir();
    return running.run(this, run);
  }

  /** Delivers input from the network after `ms`. */
  receive(ms: number, run: () => void): void {
    this.#world.after(ms, () => this.#deliver({ isTimer: false, run }));
  }

  setTimer(run: () => void, ms: number): VirtualTimer {
    const timer = new VirtualTimer();
    // Like Node, which also fires at once if the delay is too long.
    const dueAt = this.steadyMs + (ms >= 1 && ms < 2 ** 31 ? Math.trunc(ms) : 1);
    const wait = (): void =>
      this.#world.after(dueAt - this.steadyMs, () => {
        if (!timer.isCancelled) this.#deliver({ isTimer: true, run: fire });
      });
    const fire = (): void => {
      if (timer.isCancelled) return;
      if (this.steadyMs < dueAt) wait();
      else run();
    };
    wait();
    return timer;
  }

  /** Resolves after `ms`, or when the signal aborts. */
  async sleep(ms: number, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      this.setTimer(resolve, ms);
      signal?.addEventListener("abort", () => resolve(), { once: true });
    });
  }

  /** A signal that aborts after `ms`, with the reason `gaveUp`. */
  abortAfter(ms: number): AbortSignal {
    const controller = new AbortController();
    this.setTimer(() => controller.abort(gaveUp), ms);
    return controller.signal;
  }

  /** @param onResume runs first when the process continues, like the code that the pause has interrupted. */
  pause(how: Pause, ms: number, onResume: () => void): void {
    if (!this.isRunning) return;
    const world = this.#world;
    world.count(`process-${how}`, `${this.name} ${ms}`);
    this.#isPaused = true;
    this.pausedUntil = world.now + ms;
    this.troubles.addOutage(ms);
    world.after(ms, () => {
      this.#isPaused = false;
      if (how === "asleep") this.#steadyOrigin += ms;
      // Platforms differ in whether timers or input come first.
      const timersFirst = this.rng.chance(0.5);
      const rank = ({ isTimer }: Task): number => Number(isTimer !== timersFirst);
      this.#backlog = this.#backlog.toSorted((a, b) => rank(a) - rank(b));
      onResume();
      this.#catchUp();
    });
  }

  die(): void {
    this.isAlive = false;
    this.#backlog = [];
    for (const end of [...this.onDeath]) end();
  }

  #deliver(task: Task): void {
    if (!this.isAlive) return;
    if (this.#isPaused || this.#backlog.length > 0) this.#backlog.push(task);
    else this.enter(task.run);
  }

  /** One task at a time, so that the continuations of each run before the next. */
  #catchUp(): void {
    this.#world.after(0, () => {
      const task = this.isRunning ? this.#backlog.shift() : undefined;
      if (task === undefined) return;
      this.enter(task.run);
      this.#catchUp();
    });
  }
}

/** The reason with which programs abort their calls. */
export const gaveUp = new Error("the program gave up");
