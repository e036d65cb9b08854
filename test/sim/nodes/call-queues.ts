/**
 * The platform's limit on the calls of one object. An object takes one incoming call in `callMs`, and the others wait in
 * the order of their arrival. The queue has no end, although Cloudflare refuses calls if its queue gets too long.
 */
import type { World } from "../world.ts";

export class CallQueues {
  /** The calls that have arrived at any object. */
  calls = 0;
  /** 0 lifts the limit. */
  callMs: number;
  /** The share of calls that stall: they reach no object, and never end. */
  stallShare = 0;
  #pausedUntil = 0;
  readonly #world: World;
  readonly #freeAt = new Map<object, number>();

  constructor(world: World, callMs: number) {
    this.#world = world;
    this.callMs = callMs;
  }

  /** How long a call would wait now at the busiest object. */
  get longestWaitMs(): number {
    return Math.max(this.#world.now, ...this.#freeAt.values()) - this.#world.now;
  }

  /** No object takes a further call for `ms`. Needs a `callMs` above 0. */
  pause(ms: number): void {
    this.#pausedUntil = this.#world.now + ms;
  }

  /** Runs `receive` when the object has time for this call. */
  enqueue(object: object, receive: () => void): void {
    this.calls += 1;
    const world = this.#world;
    if (this.stallShare > 0 && world.chance(this.stallShare)) return world.count("call-stalled");
    if (this.callMs === 0) return receive();
    const startsAt = Math.max(world.now, this.#pausedUntil, this.#freeAt.get(object) ?? 0);
    this.#freeAt.set(object, startsAt + this.callMs);
    if (startsAt === world.now) return receive();
    world.count("call-queued");
    world.after(startsAt - world.now, receive);
  }
}
