/**
 * The durable alarm of one object, as Cloudflare documents it. It may be late, and may ring twice. If its handler does not
 * succeed, it is tried again after 2, 4, 8, 16, 32 and 64 s, and then given up. A new alarm replaces it.
 */
import type { Clock } from "../clocks.ts";
import type { World } from "../world.ts";

const retries = 6;
const firstRetryMs = 2_000;

/** Runs the handler. @param succeeded is called when its writes are durable. */
type Handler = (isRetry: boolean, succeeded: () => void) => void;

export class SimAlarm {
  readonly #world: World;
  readonly #clock: Clock;
  readonly #handler: Handler;
  /** Counts the alarms that were set. Only the last one rings. */
  #current = 0;
  /** An attempt that waits until the object's region is up. */
  #missed: (() => void) | null = null;
  #isUp = true;
  /** Chance that an alarm is up to 3 s late, and chance that it rings twice. */
  badChance = 0;
  /** Every alarm is late by a time in this range, in ms. */
  lateMs: readonly [least: number, most: number] | null = null;
  /** Attempts fail before the handler runs. */
  fails = false;
  /** Called before each run of the handler. */
  onRing = (): void => undefined;

  constructor(world: World, clock: Clock, handler: Handler) {
    this.#world = world;
    this.#clock = clock;
    this.#handler = handler;
  }

  set(at: number): void {
    const world = this.#world;
    this.delete();
    const range = this.lateMs ?? (world.chance(this.badChance) ? ([0, 3_000] as const) : null);
    if (range !== null) world.count("alarm-late");
    const lateMs = range === null ? 0 : world.between(...range);
    this.#attemptAfter(Math.max(1, at - this.#clock.now()) + lateMs, 0, () => false);
  }

  delete(): void {
    this.#current += 1;
    this.#missed = null;
  }

  setUp(isUp: boolean): void {
    this.#isUp = isUp;
    if (isUp && this.#missed !== null) this.#world.after(0, this.#missed);
    if (isUp) this.#missed = null;
  }

  #attemptAfter(ms: number, failures: number, isDone: () => boolean): void {
    const current = this.#current;
    const attempt = (): void => {
      if (current !== this.#current || isDone()) return;
      if (this.#isUp) this.#attempt(failures);
      else this.#missed = attempt;
    };
    this.#world.after(ms, attempt);
  }

  #attempt(failures: number): void {
    const world = this.#world;
    let hasSucceeded = false;
    world.count(this.fails ? "alarm-failed" : "alarm");
    if (failures < retries) this.#attemptAfter(firstRetryMs * 2 ** failures, failures + 1, () => hasSucceeded);
    if (this.fails) return failures === retries ? world.count("alarm-given-up") : undefined;
    this.onRing();
    this.#handler(failures > 0, () => {
      hasSucceeded = true;
    });
    if (!world.chance(this.badChance)) return;
    world.count("alarm-twice");
    world.after(world.between(0, 500), () => {
      if (this.#isUp) this.#handler(false, () => undefined);
    });
  }
}
