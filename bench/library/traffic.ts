/** Makes the calls of one client in three patterns, and checks that the server has applied each write once. */
import { setTimeout } from "node:timers/promises";
import type { Answered } from "../compare/wrk.ts";
import { times } from "../jobs/contender.ts";
import { percentile } from "../probe.ts";
import type { Client } from "./clients.ts";

export interface Burst {
  readonly calls: number;
  readonly seconds: number;
  /** The resident memory of this process before the calls, and its peak. */
  readonly beforeMiB: number;
  readonly peakMiB: number;
}

export class Traffic {
  readonly #client: Client;
  #calls = 0;

  constructor(client: Client) {
    this.#client = client;
  }

  /** Each caller begins its next call when its last one has ended. The time runs until all calls have ended. */
  async closedLoop(callers: number, seconds: number): Promise<Answered> {
    const end = performance.now() + seconds * 1e3;
    return this.#measure(async (call) =>
      Promise.all(
        times(callers, async () => {
          do await call();
          while (performance.now() < end);
        }),
      ),
    );
  }

  /** Calls begin at a fixed rate, also while others are open. This shows if a call waits for another one's request. */
  async openLoop(perSecond: number, seconds: number): Promise<Answered> {
    return this.#measure(async (call) =>
      Promise.all(times(Math.ceil(perSecond * seconds), async (at) => setTimeout((at * 1e3) / perSecond).then(call))),
    );
  }

  /** Begins all calls at once. The peak is that of the process, so nothing else may have run in it. */
  async burst(calls: number): Promise<Burst> {
    const [began, beforeMiB] = [performance.now(), process.memoryUsage.rss() / 2 ** 20];
    await Promise.all(times(calls, async () => void (await this.#client.call(this.#calls++))));
    const seconds = (performance.now() - began) / 1e3;
    return { calls, seconds, beforeMiB, peakMiB: process.resourceUsage().maxRSS / 1024 };
  }

  /** @returns the number of calls. @throws {Error} if the server has applied another number of writes. */
  async verify(): Promise<number> {
    const applied = (await this.#client.applied?.(this.#calls)) ?? this.#calls;
    if (applied === this.#calls) return applied;
    throw new Error(`the server has acknowledged ${this.#calls} writes, but has applied ${applied}`);
  }

  async #measure(run: (call: () => Promise<void>) => Promise<unknown>): Promise<Answered> {
    const latencies: number[] = [];
    const [began, usedBefore] = [performance.now(), process.cpuUsage()];
    await run(async () => {
      const sent = performance.now();
      await this.#client.call(this.#calls++);
      latencies.push(performance.now() - sent);
    });
    const [seconds, { user, system }] = [(performance.now() - began) / 1e3, process.cpuUsage(usedBefore)];
    const [p50Ms, p99Ms] = [percentile(latencies, 0.5), percentile(latencies, 0.99)];
    return { requests: latencies.length, seconds, p50Ms, p99Ms, cpuMs: (user + system) / 1e3 };
  }
}
