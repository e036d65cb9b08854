/**
 * Limits the memory for the large bodies that one isolate handles at once (SPEC L17). A request that finds no room waits
 * with its body unread. It looks again by its own timer, so it depends on no other request. Never refuses a request.
 */
import { limits } from "../../../src/support/limits.ts";

interface Admitted {
  readonly bytes: number;
  readonly at: number;
}

export interface Timing {
  now(): number;
  after(ms: number, then: () => void): unknown;
}

export class LargeBodies {
  readonly #admitted = new Set<Admitted>();
  readonly #timing: Timing;

  constructor(timing: Timing) {
    this.#timing = timing;
  }

  /** Runs `handle` when there is room. @param announced the body's length in bytes. */
  within<T>(announced: number, handle: () => T | Promise<T>): T | Promise<T> {
    // A body above the largest limit is refused without being kept.
    const isLarge = announced > limits.largeBodyBytes && announced <= limits.restoreBodyBytes;
    return isLarge ? this.#whenThereIsRoom(announced, handle) : handle();
  }

  async #whenThereIsRoom<T>(bytes: number, handle: () => T | Promise<T>): Promise<T> {
    while (this.#bytes() >= limits.largeBodiesBytes) {
      await new Promise<void>((resolve) => void this.#timing.after(limits.largeBodyLookMs, resolve));
    }
    const admitted = { bytes, at: this.#timing.now() };
    this.#admitted.add(admitted);
    try {
      return await handle();
    } finally {
      this.#admitted.delete(admitted);
    }
  }

  /** A cancelled request never ends, and a slow sender must not keep others out. So each counts only for a while. */
  #bytes(): number {
    const now = this.#timing.now();
    let bytes = 0;
    for (const admitted of this.#admitted) {
      // The clock may be set back.
      if (Math.abs(now - admitted.at) >= limits.largeBodyMs) this.#admitted.delete(admitted);
      else bytes += admitted.bytes;
    }
    return bytes;
  }
}
