/** One object that hangs or starts while its region is well. It accepts calls, but runs no code until it continues. */
import type { World } from "../world.ts";

export class Hang {
  readonly #world: World;
  /** Null while the object runs. */
  #waiting: { readonly work: () => void; readonly isTimer: boolean }[] | null = null;
  /** While the object sleeps: how long its next start takes, in ms. */
  #startMs: number | null = null;
  #startedAt = -Infinity;

  constructor(world: World) {
    this.#world = world;
  }

  /** Runs the work now, or when the object continues. */
  run(work: () => void, isTimer = false): void {
    if (this.#waiting !== null) return void this.#waiting.push({ work, isTimer });
    const world = this.#world;
    if (this.#startMs !== null) {
      world.count("object-start");
      this.#startedAt = world.now + this.#startMs;
      this.#startMs = null;
    }
    if (world.now < this.#startedAt) world.after(this.#startedAt - world.now, () => this.run(work, isTimer));
    else work();
  }

  /** The next call or alarm starts the object, and all work waits for the end of that start. */
  sleep(startMs: number): void {
    this.#startMs = Math.round(startMs);
  }

  get isAsleep(): boolean {
    return this.#startMs !== null;
  }

  begin(): void {
    this.#waiting ??= [];
  }

  /** The waiting messages are handled in random order, some of them before the overdue timers. */
  end(): void {
    const [world, waiting] = [this.#world, this.#waiting];
    if (waiting === null) return;
    this.#waiting = null;
    const timersMs = world.between(0, 20);
    for (const { work, isTimer } of waiting)
      world.after(isTimer ? timersMs : world.between(0, 20), () => this.run(work, isTimer));
  }
}
