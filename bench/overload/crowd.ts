/** Many clients of plain HTTP. An attempt takes an idle connection, or opens one. A client that gives up closes its own. */
import { setTimeout } from "node:timers/promises";
import { Connection, type Answer } from "./connection.ts";

/** How long a call and each of its attempts may take. The library gives an attempt the same time. */
export const callTimeoutMs = 10_000;
export const attemptTimeoutMs = 6_000;

/** How an attempt has ended. `unsent`: all connections were busy. `not-applied`: the response says so, or refuses a read. */
type Ending = "success" | "not-applied" | "error" | "timeout" | "unsent";

type Ended = (ending: Ending, answer: Answer | null) => void;

interface Pool {
  readonly port: number;
  /** The connection that was used last is at the end. Some may have been closed since. */
  readonly idle: Connection[];
  readonly open: Set<Connection>;
}

export class Crowd {
  readonly attempts: Record<Ending, number> = { success: 0, "not-applied": 0, error: 0, timeout: 0, unsent: 0 };
  readonly #pools: readonly Pool[];
  readonly #nextRequest: () => string;
  readonly #connections: number;
  /** The connections with an open request, each with the time at which its client gives up. */
  readonly #busy = new Map<Connection, number>();
  readonly #timeouts = setInterval(() => this.#closeOverdue(performance.now()), 100);
  #sent = 0;
  #isClosed = false;

  /** @param connections the most that are open, to all gateways together. */
  constructor(gateways: readonly string[], nextRequest: () => string, connections: number) {
    this.#connections = connections;
    this.#pools = gateways.map((url) => ({ port: Number(new URL(url).port), idle: [], open: new Set() }));
    this.#nextRequest = nextRequest;
  }

  /** Each caller sends its next request after the answer. @returns the successes a second. */
  async closedLoop(callers: number, ms: number): Promise<number> {
    const [before, until] = [this.attempts.success, performance.now() + ms];
    const again = (): void => {
      const now = performance.now();
      if (now < until) this.#attempt(this.#nextRequest(), now + attemptTimeoutMs, again);
    };
    for (let caller = 0; caller < callers; caller += 1) again();
    await setTimeout(ms);
    return ((this.attempts.success - before) * 1_000) / ms;
  }

  /** Sends all requests at once, and none again. */
  async burst(count: number, timeoutMs: number): Promise<void> {
    const until = performance.now() + timeoutMs;
    const one = async (): Promise<Ending> => new Promise((ended) => this.#attempt(this.#nextRequest(), until, ended));
    await Promise.all(Array.from({ length: count }, one));
  }

  /**
   * Begins calls at a fixed rate, whatever the server does. After `callTimeoutMs`, a call is not retried, and its
   * success no longer counts.
   * @param pauseMsAfter the least pause before a retry. Up to a quarter is added at random.
   * @returns the calls that have succeeded in each second.
   */
  async openLoop(
    perSecond: number,
    seconds: number,
    pauseMsAfter: (answer: Answer | null) => number,
  ): Promise<number[]> {
    const began = performance.now();
    const successes = Array.from({ length: seconds }, () => 0);
    const send = (request: string, deadline: number): void =>
      this.#attempt(request, performance.now() + attemptTimeoutMs, (ending, answer) => {
        const now = performance.now();
        if (ending === "success") {
          const second = Math.floor((now - began) / 1_000);
          if (now <= deadline && second < seconds) successes[second] = (successes[second] ?? 0) + 1;
          return;
        }
        // Node keeps one list for each length of a timer, so the lengths are few.
        const pauseMs = pauseMsAfter(answer) * (1 + Math.floor(Math.random() * 17) / 64);
        if (now + pauseMs < deadline) globalThis.setTimeout(send, pauseMs, request, deadline).unref();
      });

    for (let calls = 0; performance.now() - began < seconds * 1_000; await setTimeout(2)) {
      const due = ((performance.now() - began) * perSecond) / 1_000;
      // A call's time counts from when it was due, also if the load generator is late.
      for (; calls < due; calls += 1) send(this.#nextRequest(), began + (calls * 1_000) / perSecond + callTimeoutMs);
    }
    return successes;
  }

  close(): void {
    this.#isClosed = true;
    clearInterval(this.#timeouts);
    for (const { open } of this.#pools) for (const connection of open) connection.close();
  }

  #attempt(request: string, until: number, ended: Ended): void {
    const pool = this.#pools[this.#sent++ % this.#pools.length];
    if (this.#isClosed || pool === undefined) return;
    const connection = this.#connectionIn(pool);
    if (connection === null) {
      this.attempts.unsent += 1;
      return ended("unsent", null);
    }

    this.#busy.set(connection, until);
    connection.send(request, (answer) => {
      if (this.#isClosed) return;
      const isOverdue = !this.#busy.delete(connection);
      if (connection.isOpen) pool.idle.push(connection);
      const ending = isOverdue ? "timeout" : endingOf(request, answer);
      this.attempts[ending] += 1;
      ended(ending, answer);
    });
  }

  #connectionIn(pool: Pool): Connection | null {
    for (let idle = pool.idle.pop(); idle !== undefined; idle = pool.idle.pop()) if (idle.isOpen) return idle;
    if (pool.open.size >= this.#connections / this.#pools.length) return null;
    const connection: Connection = new Connection(pool.port, () => pool.open.delete(connection));
    pool.open.add(connection);
    return connection;
  }

  #closeOverdue(now: number): void {
    for (const [connection, until] of this.#busy) {
      if (now < until) continue;
      this.#busy.delete(connection);
      connection.hangUp();
    }
  }
}

function endingOf(request: string, answer: Answer | null): Ending {
  if (answer === null) return "error";
  if (answer.status < 300) return "success";
  const mark = request.startsWith("GET ") ? '"code":"overloaded"' : '"outcome":"not-applied"';
  return answer.text.includes(mark) ? "not-applied" : "error";
}
