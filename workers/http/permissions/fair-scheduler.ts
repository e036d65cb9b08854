/**
 * Shares the gateway's thread among clients. While several clients are active, each may start only a few requests in
 * one turn of the event loop. So a client with many connections waits behind its own requests, and the others do not.
 * Large bodies and batches are also spread over time. Called for each request. Never refuses a request, and never
 * delays a client that is the only active one (`activity.ts`).
 *
 * A limit on open requests would cut the throughput to a distant leader, and quotas would need identities. Each gateway
 * decides alone. Equal programs behind one address count as one client, and a varying `User-Agent` evades the rule.
 */
import { limits } from "../../../src/support/limits.ts";
import { Lru } from "../../../src/support/memory/lru.ts";
import { Activity } from "./activity.ts";
import { addressOf } from "./time-rate-limit.ts";

/** The timers of one request. The platform cancels them when the request ends, unless `afterwards` keeps it alive. */
export interface Timers {
  after(ms: number, then: () => void): () => void;
  afterwards(work: Promise<unknown>): void;
}

interface Client {
  /** The requests that have started in the current turn. */
  started: number;
  /** Each function starts a request. Its argument says whether that request must schedule the next turn. */
  readonly waiting: Set<(isLast: boolean) => void>;
}

/** Names a client by its API token. Programs that share the root token are told apart by address and `User-Agent`. */
export const clientOf = (headers: Headers, { root, id }: { readonly root: boolean; readonly id: string }): string =>
  root
    ? `${addressOf(headers) ?? ""} ${headers.get("user-agent") ?? ""}`.slice(0, limits.gateway.clientNameCharacters)
    : id;

export class FairScheduler {
  readonly #clients = new Lru<Client>(limits.gateway.rememberedObjects);
  /** For each client and limit, when its next large request may start. */
  readonly #largeAt = new Lru<number>(limits.gateway.rememberedObjects);
  readonly activity = new Activity();

  /** Whether any client other than `name` has been active recently. */
  isShared(name: string, now: number): boolean {
    return now < this.activity.lastAt(name) + limits.gateway.activeClientMs;
  }

  /** @returns null if the request may start now. Otherwise it may start when the promise is resolved. */
  admit(name: string, now: number, timers: Timers): Promise<void> | null {
    if (!this.isShared(name, now)) return null;
    const client = this.#clients.get(name) ?? { started: 0, waiting: new Set() };
    if (client.started >= limits.gateway.requestsPerTurn) {
      const turn = waitForTurn(client, timers);
      // This request may have to schedule the next turn, so it must stay alive if its client disconnects.
      timers.afterwards(turn);
      return turn;
    }
    if (client.started === 0) this.#clients.set(name, client);
    client.started += 1;
    if (client.started === limits.gateway.requestsPerTurn) scheduleTurn(client, timers);
    return null;
  }

  /**
   * @param gapMs the time between this request and the client's next large one. Below 1 ms a request is not large.
   * @returns how long this request must wait, in ms.
   */
  delayOf(name: string, kind: "bytes" | "operations", now: number, gapMs: number): number {
    if (!(gapMs >= 1) || !this.isShared(name, now)) return 0;
    const key = `${kind} ${name}`;
    const delayMs = Math.min(limits.gateway.largeRequestWaitMs, Math.max(0, (this.#largeAt.get(key) ?? now) - now));
    this.#largeAt.set(key, now + delayMs + gapMs);
    return delayMs;
  }
}

async function waitForTurn(client: Client, timers: Timers): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<boolean>();
  client.waiting.add(resolve);
  // The timer of the next turn may have been cancelled, so a request that waited too long schedules another.
  const cancel = timers.after(limits.gateway.turnWaitMs, () => resolve(true));
  const isLast = await promise;
  cancel();
  client.waiting.delete(resolve);
  if (isLast) scheduleTurn(client, timers);
}

function scheduleTurn(client: Client, timers: Timers): void {
  const { promise, resolve } = Promise.withResolvers<void>();
  timers.afterwards(promise);
  timers.after(0, () => {
    client.started = 0;
    for (const start of client.waiting) {
      client.waiting.delete(start);
      client.started += 1;
      start(client.started === limits.gateway.requestsPerTurn);
      if (client.started === limits.gateway.requestsPerTurn) break;
    }
    resolve();
  });
}
