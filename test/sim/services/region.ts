/** A simulated region as one process: its acceptor, replica, gateway and Checkers stop and continue together. */
import type { World } from "../world.ts";

export class Region {
  /** The world as the process sees it: its timers wait while it is suspended. */
  readonly world: World;
  readonly #outside: World;
  /** The work to run when the process resumes. Null if it is not suspended. */
  #waiting: (() => void)[] | null = null;
  up = true;
  /** The region reports that it knows only the commands of the last release. */
  isOld = false;

  constructor(world: World) {
    this.#outside = world;
    this.world = Object.assign(Object.create(world) as World, {
      after: (ms: number, then: () => void) => world.after(ms, () => this.run(then)),
      count: world.count.bind(world),
      show: world.show.bind(world),
      stir: world.stir.bind(world),
      fail: world.fail.bind(world),
    });
  }

  /** Runs the work now, or when the process continues. */
  run(work: () => void): void {
    if (this.#waiting === null) work();
    else this.#waiting.push(work);
  }

  suspend(): void {
    this.#waiting ??= [];
  }

  /** Runs the delayed timers and messages in random order. */
  resume(): void {
    const waiting = this.#waiting ?? [];
    this.#waiting = null;
    for (const work of waiting) this.world.after(this.#outside.between(0, 20), work);
  }
}
