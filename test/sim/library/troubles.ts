/** The times at which faults have hit one process. Rules that allow only few faults (G3, G4) read them. */
import type { World } from "../world.ts";

export class Troubles {
  readonly #world: World;
  readonly #all: { readonly until: number; readonly requests: number }[] = [];

  constructor(world: World) {
    this.#world = world;
  }

  /** One request fails, or is delayed by `ms`. */
  addFailure(ms: number): void {
    this.#all.push({ until: this.#world.now + ms, requests: 1 });
  }

  /** Any number of requests may fail in the next `ms`. */
  addOutage(ms: number): void {
    this.#all.push({ until: this.#world.now + ms, requests: Infinity });
  }

  /** How many requests may have failed since that virtual time. */
  since(time: number): number {
    return this.#all.reduce((sum, { until, requests }) => (until >= time ? sum + requests : sum), 0);
  }
}
