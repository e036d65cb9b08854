/** Exchanges timestamps with the clocks of all regions in one request: `GET /time/regions?t1=...`. */
import type { Answer } from "../time/answer.ts";
import { SynodError } from "./error.ts";
import type { ClocksJson } from "./json-types.ts";
import { pause } from "./lifetime/limited.ts";
import { TimeNonce } from "./time-nonce.ts";
import { newIdentity } from "./transport/identity.ts";
import { isInBrowser } from "./transport/runtime.ts";
import type { Request, Transport } from "./transport/transport.ts";

export interface RegionTime {
  readonly region: string;
  /** Its `t1` and `t4` are by `performance.now()`. Null if the region did not respond. */
  readonly answer: Answer | null;
}

type Limits = Pick<Request, "signal" | "timeoutMs" | "waitedMs" | "final" | "accept">;

/** Makes one exchange at a time. */
export class RegionTimes {
  readonly #transport: Transport;
  readonly #nonce = new TimeNonce(newIdentity);

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /**
   * Makes an exchange on the connection of the request that has just ended. Node frees that connection only in the next
   * turn of its event loop, and a new one would delay the request by a handshake.
   *
   * A browser needs no such pause. In a hidden tab, the pause would last up to a minute.
   */
  async exchangeNext(limits: Limits = {}): Promise<readonly RegionTime[]> {
    if (!isInBrowser()) await pause(0, this.#transport.lifetime, limits.signal);
    return this.exchange(limits);
  }

  /** @throws {SynodError} if the request fails. */
  async exchange(limits: Limits = {}): Promise<readonly RegionTime[]> {
    const nonce = this.#nonce.value;
    const request = { method: "GET", path: `/time/regions?t1=${nonce}`, repeatable: "reads", ...limits } as const;
    try {
      // A cache may answer a retry with the response to the first attempt, so the round trip begins with that attempt.
      const sent = performance.now();
      // G40: a wait for room would count as the way to Synod, and so shift the estimate.
      const { json } = await this.#transport.send({ ...request, isUrgent: true });
      const received = performance.now();
      const clocks = json as ClocksJson;
      if (clocks.t1 !== nonce) {
        throw new SynodError("not-synod", "the time is the response to another request: check for caches");
      }
      return this.#nonce.isReplayed(clocks.now) ? await this.exchange(limits) : timesIn(clocks, sent, received);
    } catch (error) {
      this.#nonce.renew();
      throw error;
    }
  }
}

/**
 * The gateway responds when the slowest region has answered, and may first have to look up the API token. That time is
 * no part of the round trip to a region, so it is taken off both ends. Only durations of the gateway's clock are used.
 */
function timesIn(clocks: ClocksJson, sent: number, received: number): readonly RegionTime[] {
  const { tick_ms: tickMs, stratum, root_delay_ms: rootDelayMs, root_dispersion_ms: rootDispersionMs } = clocks;
  // The response's own `leap` is about the gateway's clock.
  const quality = { tickMs, leap: 0, stratum, rootDelayMs, rootDispersionMs };
  const atLeastBetween = (from: number, to: number): number => Math.max(0, to - from - tickMs);
  return clocks.regions.map((clock) => {
    const { region } = clock;
    if (!("t2" in clock)) return { region, answer: null };
    const t1 = sent + atLeastBetween(clocks.t2 ?? clock.t1, clock.t1);
    const t4 = received - atLeastBetween(clock.t4, clocks.now);
    return { region, answer: { t1, t2: clock.t2, t3: clock.t3, t4, ...quality } };
  });
}
