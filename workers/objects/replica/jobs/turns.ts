import { pause, type PushPlatform } from "./push-platform.ts";

/**
 * A waiting line. Its callers continue one by one, in the order of arrival. Each gets a turn: an event of its own, which
 * a timer of 0 ms starts. So the replica can handle requests and other timers between two callers.
 */
export class Turns {
  readonly #platform: PushPlatform;
  /** Resolves when all callers so far have had their turn. */
  #endOfLine: Promise<unknown> = Promise.resolve();

  constructor(platform: PushPlatform) {
    this.#platform = platform;
  }

  /** Joins the line. Resolves in the caller's turn. */
  async wait(): Promise<unknown> {
    this.#endOfLine = this.#endOfLine.then(async () => pause(this.#platform, 0));
    return this.#endOfLine;
  }

  /** Makes later callers wait for `work`, which must follow from the latest call of `wait`. */
  holdUntil(work: Promise<unknown>): void {
    this.#endOfLine = work;
  }
}
