/** Makes the calls of one client, and checks that the server has applied each write once. */
import { putsPerRequest } from "../http/loads.ts";
import { timed, times } from "../run.ts";
import type { Client } from "./clients.ts";

export class Traffic {
  readonly #client: Client;
  #calls = 0;

  constructor(client: Client) {
    this.#client = client;
  }

  /** Each caller begins its next call when its last one has ended. @returns the calls per second, until all have ended. */
  async rate(callers: number, seconds: number): Promise<number> {
    const [before, end] = [this.#calls, performance.now() + seconds * 1e3];
    const caller = async (): Promise<void> => {
      do await this.#client.call(this.#calls++);
      while (performance.now() < end);
    };
    const ms = await timed(async () => Promise.all(times(callers, caller)));
    return ((this.#calls - before) * 1e3) / ms;
  }

  /** Calls until this many calls have been made since the start. @returns their number. */
  async fill(callers: number, calls: number): Promise<number> {
    const caller = async (): Promise<void> => {
      while (this.#calls < calls) await this.#client.call(this.#calls++);
    };
    await Promise.all(times(callers, caller));
    return this.#calls;
  }

  /** Like `fill`, in the fastest way that the client has. */
  async preload(callers: number, calls: number): Promise<number> {
    while (this.#client.preload !== undefined && this.#calls < calls) {
      await Promise.all(times(8, async () => this.#client.preload?.(this.#calls)));
      this.#calls += 8 * putsPerRequest;
    }
    return this.fill(callers, calls);
  }

  /** @returns the number of calls. @throws {Error} if the server has applied another number of writes. */
  async verify(): Promise<number> {
    const applied = (await this.#client.applied?.(this.#calls)) ?? this.#calls;
    if (applied === this.#calls) return applied;
    throw new Error(`the server has acknowledged ${this.#calls} writes, but has applied ${applied}`);
  }
}
