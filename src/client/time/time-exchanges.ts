/**
 * One exchange of NTP's four timestamps over HTTP. The client notes when its request leaves (t1) and when the response
 * arrives (t4). The response has the server's t2 and t3.
 *
 * A response from a cache would give an old time, so two checks reject it:
 * - The request carries a random value, the nonce, which the server echoes. It travels in the parameter `t1`, which the
 *   server does not interpret. The real t1 stays here.
 * - Successive requests reuse the nonce, because a browser sends a preflight for each new URL. So the server's
 *   timestamp must also be later than that of the previous response (`time-nonce.ts`).
 */
import type { Answer } from "../../time/answer.ts";
import { SynodError } from "../error.ts";
import { pause } from "../lifetime/limited.ts";
import { TimeNonce } from "./time-nonce.ts";
import { newIdentity } from "../transport/identity.ts";
import { isInBrowser } from "../transport/runtime.ts";
import type { Request, Transport } from "../transport/transport.ts";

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
  /** The four timestamps for each clock in the response. `sent` and `received` are by `performance.now()`. */
  readonly timesIn: (json: unknown, sent: number, received: number) => readonly Time[];
}

type Limits = Pick<Request, "signal" | "timeoutMs" | "waitedMs" | "final" | "accept">;

/** One try of the transport to send the request. `sent` is by `performance.now()`. */
interface Attempt {
  readonly nonce: TimeNonce;
  readonly sent: number;
}

/** Makes one exchange at a time. */
export class TimeExchanges<Time extends ClockTime = ClockTime> {
  readonly #transport: Transport;
  readonly #route: TimeRoute<Time>;
  /** The nonce with which the next exchange begins. */
  #nonce = new TimeNonce(newIdentity);

  constructor(transport: Transport, route: TimeRoute<Time>) {
    this.#transport = transport;
    this.#route = route;
  }

  /**
   * Like `exchange`, for use right after another request. Node frees that request's connection only in the next turn of
   * its event loop. So wait one turn: a new connection would lengthen the round trip by its handshake.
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

    // The transport may retry the request, and calls `prepare` before each attempt. The round trip must count from the
    // attempt that was answered. So each further attempt gets a new nonce, under which its time of sending is noted.
    const attempts = new Map<unknown, Attempt>();
    const prepare = (): Pick<Request, "path"> => {
      const nonce = attempts.size === 0 ? this.#nonce : new TimeNonce(newIdentity);
      attempts.set(nonce.value, { nonce, sent: performance.now() });
      return { path: `${path}?t1=${nonce.value}` };
    };

    try {
      // A busy client queues its requests. Time in that queue would look like a slow way to the server, and shift the
      // estimate. So the request is urgent, and skips the queue (G40).
      const request = { method: "GET", path, prepare, repeatable: "reads", isUrgent: true, ...limits } as const;
      const { json } = await this.#transport.send(request);
      const received = performance.now();

      const answered = attempts.get((json as { readonly t1?: unknown }).t1);
      if (answered === undefined) {
        throw new SynodError("not-synod", "the time is the response to another request: check for caches");
      }

      // If the timestamp is not new, a cache may have answered. `isReplayed` then renews the nonce, so ask again.
      this.#nonce = answered.nonce;
      if (this.#nonce.isReplayed(stampIn(json))) return await this.exchange(limits);
      return timesIn(json, answered.sent, received);
    } catch (error) {
      // A cache may have kept the response that did not reach us, so the next request needs another URL.
      this.#nonce.renew();
      throw error;
    }
  }
}
