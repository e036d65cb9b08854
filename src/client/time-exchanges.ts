/** Exchanges timestamps with a route of `/time`, and makes sure that no cache has answered. */
import type { Answer } from "../time/answer.ts";
import { SynodError } from "./error.ts";
import { pause } from "./lifetime/limited.ts";
import { TimeNonce } from "./time-nonce.ts";
import { newIdentity } from "./transport/identity.ts";
import { isInBrowser } from "./transport/runtime.ts";
import type { Request, Transport } from "./transport/transport.ts";

/** What one request has found out about one of Synod's clocks. */
export interface ClockTime {
  /** Its `t1` and `t4` are by `performance.now()`. Null if the clock did not respond. */
  readonly answer: Answer | null;
}

/** How to read the responses of a route that echoes the parameter `t1`. */
export interface TimeRoute<Time extends ClockTime> {
  readonly path: string;
  /** The gateway's clock when it created the response. */
  readonly stampIn: (json: unknown) => number;
  /** @param sent and `received` are by `performance.now()`. */
  readonly timesIn: (json: unknown, sent: number, received: number) => readonly Time[];
}

type Limits = Pick<Request, "signal" | "timeoutMs" | "waitedMs" | "final" | "accept">;

interface Attempt {
  readonly nonce: TimeNonce;
  readonly sent: number;
}

/** Makes one exchange at a time. */
export class TimeExchanges<Time extends ClockTime = ClockTime> {
  readonly #transport: Transport;
  readonly #route: TimeRoute<Time>;
  #nonce = new TimeNonce(newIdentity);

  constructor(transport: Transport, route: TimeRoute<Time>) {
    this.#transport = transport;
    this.#route = route;
  }

  /**
   * Makes an exchange on the connection of the request that has just ended. Node frees that connection only in the next
   * turn of its event loop, and a new one would delay the request by a handshake.
   *
   * A browser needs no such pause. In a hidden tab, the pause would last up to a minute.
   */
  async exchangeNext(limits: Limits = {}): Promise<readonly Time[]> {
    if (!isInBrowser()) await pause(0, this.#transport.lifetime, limits.signal);
    return this.exchange(limits);
  }

  /** @throws {SynodError} if the request fails. */
  async exchange(limits: Limits = {}): Promise<readonly Time[]> {
    const { path, stampIn, timesIn } = this.#route;
    // Each attempt has its own nonce, so a response tells which attempt it answers, even if it comes from a cache.
    // The pause before a retry is then no part of the round trip.
    const attempts = new Map<unknown, Attempt>();
    const prepare = (): Pick<Request, "path"> => {
      const nonce = attempts.size === 0 ? this.#nonce : new TimeNonce(newIdentity);
      attempts.set(nonce.value, { nonce, sent: performance.now() });
      return { path: `${path}?t1=${nonce.value}` };
    };

    try {
      // G40: a wait for room would count as the way to Synod, and so shift the estimate.
      const request = { method: "GET", path, prepare, repeatable: "reads", isUrgent: true, ...limits } as const;
      const { json } = await this.#transport.send(request);
      const received = performance.now();

      const answered = attempts.get((json as { readonly t1?: unknown }).t1);
      if (answered === undefined) {
        throw new SynodError("not-synod", "the time is the response to another request: check for caches");
      }
      this.#nonce = answered.nonce;
      if (this.#nonce.isReplayed(stampIn(json))) return await this.exchange(limits);
      return timesIn(json, answered.sent, received);
    } catch (error) {
      this.#nonce.renew();
      throw error;
    }
  }
}
