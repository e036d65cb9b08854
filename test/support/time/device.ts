/**
 * A phone or a server on virtual time, for the real library. While a program runs on it, the device replaces the global
 * clocks, timers and random numbers. It can sleep, and its quartz can drift.
 */
import { setImmediate as nextTurn } from "node:timers/promises";
import { seededRandom } from "../../../src/support/random.ts";

export const origin = "http://127.0.0.1:8787";

export interface DeviceOptions {
  readonly seed: number;
  readonly isBrowser: boolean;
  /** How much too fast both of its clocks run. */
  readonly ppm: number;
}

interface Timer {
  /** The true time since the start, in ms. */
  at: number;
  readonly run: () => void;
  /** False for an event of the network, which goes on while the device sleeps. */
  readonly isOwn: boolean;
}

const epoch = Date.UTC(2027, 0, 4);
/** The step of `performance.now()`, as in Chromium. */
const tickMs = 0.1;
/** A loop that waits for the next step reads the clock this often. */
const readingsPerTick = 500;

export class Device {
  /** The true time since the start, in ms. */
  elapsedMs = 0;
  readonly #options: DeviceOptions;
  readonly #timers = new Set<Timer>();
  /** How long the monotonic clock has stood still. */
  #stoppedMs = 0;
  #wakesAt = 0;
  #readings = 0;

  constructor(options: DeviceOptions) {
    this.#options = options;
  }

  /** The true time, in ms since 1970. */
  get trueMs(): number {
    return epoch + this.elapsedMs;
  }

  /** Waits on a timer of the device. */
  async pause(ms: number): Promise<void> {
    return new Promise((run) => this.#add(ms, run, true));
  }

  /** Waits outside the device, as a packet does. */
  async pauseOutside(ms: number): Promise<void> {
    return new Promise((run) => this.#add(ms, run, false));
  }

  /** Holds a packet back until the device is awake. @returns whether it was asleep. */
  async awake(): Promise<boolean> {
    if (this.elapsedMs >= this.#wakesAt) return false;
    await this.pauseOutside(this.#wakesAt - this.elapsedMs);
    return true;
  }

  /** @param stopsClock `performance.now()` and the timers stand still on phones, Macs and Linux, but not on Windows. */
  sleep(ms: number, stopsClock: boolean): void {
    this.#wakesAt = this.elapsedMs + ms;
    if (stopsClock) this.#stoppedMs += ms;
    for (const timer of this.#timers) {
      if (timer.isOwn) timer.at = stopsClock ? timer.at + ms : Math.max(timer.at, this.#wakesAt);
    }
  }

  /** Lets time pass until `program` has ended. @throws {Error} if it waits for something that cannot happen. */
  async run<Result>(program: () => Promise<Result>): Promise<Result> {
    using _ = this.#replaceGlobals();
    const state = { hasEnded: false };
    const result = program();
    const end = (): void => void (state.hasEnded = true);
    result.then(end, end);

    for (await nextTurn(); !state.hasEnded; await nextTurn()) this.#runNextTimer();
    return await result;
  }

  #runNextTimer(): void {
    let next: Timer | undefined;
    for (const timer of this.#timers) if (next === undefined || timer.at < next.at) next = timer;
    if (next === undefined) throw new Error("the program waits, but no timer is left");

    this.#timers.delete(next);
    this.elapsedMs = Math.max(this.elapsedMs, next.at);
    this.#readings = 0;
    next.run();
  }

  #add(ms: number, run: () => void, isOwn: boolean): Timer {
    // Time must advance, because the library repeats a timer that has fired before its clock shows the next tick.
    const timer = { at: this.elapsedMs + Math.max(tickMs / 2, ms), run, isOwn };
    this.#timers.add(timer);
    return timer;
  }

  #readMonotonic(rate: number): number {
    this.#readings += 1;
    if (this.#readings % readingsPerTick === 0) this.elapsedMs += tickMs;
    return Math.floor(((this.elapsedMs - this.#stoppedMs) * rate) / tickMs) * tickMs;
  }

  #replaceGlobals(): Disposable {
    const { seed, isBrowser, ppm } = this.#options;
    const rate = 1 + ppm / 1e6;
    const random = seededRandom(seed);
    const replaced = new DisposableStack();
    const replace = (owner: object, name: string, value: unknown): void => {
      const before = Object.getOwnPropertyDescriptor(owner, name);
      Object.defineProperty(owner, name, { value, configurable: true, writable: true });
      replaced.defer(() => {
        if (before === undefined) Reflect.deleteProperty(owner, name);
        else Object.defineProperty(owner, name, before);
      });
    };

    replace(globalThis, "setTimeout", (run: () => void, ms = 0) => this.#add(ms, run, true));
    replace(globalThis, "clearTimeout", (timer: Timer) => this.#timers.delete(timer));
    replace(performance, "now", () => this.#readMonotonic(rate));
    replace(Date, "now", () => Math.floor(epoch + this.elapsedMs * rate));
    replace(Math, "random", () => random.next());
    if (isBrowser) replace(globalThis, "origin", origin);
    return replaced;
  }
}
