/** The disk of a simulated object. It can be slow, or fail in the middle of a transaction, which is then rolled back. */
import type { World } from "./world.ts";

export class Disk {
  readonly #world: World;
  /** Chance that a transaction fails; set by a fault. */
  failChance = 0;
  /** The object's messages leave at least this long after its last write, in ms; set by a fault. */
  commitMs = 0;

  constructor(world: World) {
    this.#world = world;
  }

  /** Call once per transaction. @returns the number of writes after which it fails, or null if it succeeds. */
  failsAfter(): number | null {
    if (this.failChance === 0 || !this.#world.chance(this.failChance)) return null;
    this.#world.count("disk-failed");
    return Math.floor(this.#world.between(0, 4));
  }
}
