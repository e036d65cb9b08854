/** The way from a `Device` to Synod's clocks, and an imitation of the two routes that read them. */
import type { Random } from "../../../src/support/random.ts";
import { rootDispersionMs, stratum, tickMs } from "../../../workers/features/time/clock-error.ts";
import type { Device } from "./device.ts";

/** Gives the delay of one packet in ms. @param elapsedMs the time since the device's start. */
export type Delay = (elapsedMs: number) => number;

export interface Conditions {
  readonly up: Delay;
  readonly down: Delay;
  /** The share of the packets that TCP must send again. */
  readonly loss: number;
  /** Whether the first request must open a connection. */
  readonly isCold: boolean;
  /** The true step of Synod's clocks. They report 1 ms in any case. */
  readonly stepMs: number;
  /** How far the gateway's clock is ahead. */
  readonly gatewayAheadMs: number;
  /** For each region: its round trip from the gateway, and how far its clock is ahead. */
  readonly regions: readonly { readonly tripMs: number; readonly aheadMs: number }[];
}

export const exponential = (random: Random, mean: number): number => -mean * Math.log(1 - random.next());

const quality = {
  tick_ms: tickMs,
  leap: 0,
  stratum,
  root_delay_ms: 0,
  root_dispersion_ms: rootDispersionMs,
  radius_ms: rootDispersionMs + tickMs,
};

/** A connection is closed after this idle time. */
const idleMs = 300_000;
/** TCP sends a lost packet again after this time and a round trip. */
const resendMs = 200;

export class Network {
  requests = 0;
  /** The calls of Durable Objects. */
  calls = 0;
  /** Whether a response that arrives during a sleep is lost. */
  breaksInSleep = false;
  readonly #device: Device;
  readonly #conditions: Conditions;
  readonly #random: Random;
  #idleSince: number;

  constructor(device: Device, conditions: Conditions, random: Random) {
    this.#device = device;
    this.#conditions = conditions;
    this.#random = random;
    this.#idleSince = conditions.isCold ? -Infinity : 0;
  }

  readonly fetch = async (url: string): Promise<Response> => {
    this.requests += 1;
    // TCP and TLS 1.3 need one round trip each.
    const isClosed = this.#device.elapsedMs - this.#idleSince > idleMs;
    if (isClosed) for (const way of ["up", "down", "up", "down"] as const) await this.#travel(way);

    await this.#travel("up");
    const body = await this.#respond(new URL(url));
    await this.#travel("down");

    const hasSlept = await this.#device.awake();
    if (hasSlept && this.breaksInSleep) throw new TypeError("the connection was reset");
    this.#idleSince = this.#device.elapsedMs;
    // Reading a real body takes turns of the event loop, in which virtual time would pass.
    const text = JSON.stringify(body);
    return Object.assign(new Response(), { text: async () => text });
  };

  async #travel(way: "up" | "down"): Promise<void> {
    const ms = this.#conditions[way](this.#device.elapsedMs);
    const isLost = this.#random.next() < this.#conditions.loss;
    await this.#device.pauseOutside(isLost ? ms + resendMs + 2 * ms : ms);
  }

  async #respond({ pathname, searchParams }: URL): Promise<object> {
    const { gatewayAheadMs, regions } = this.#conditions;
    const t1 = searchParams.get("t1");
    const t2 = this.#stamp(gatewayAheadMs);
    if (pathname === "/time") return { t1, t2, t3: t2, ...quality };

    const readings = await Promise.all(regions.map(async (region, at) => this.#read(`region-${at}`, region)));
    const now = this.#stamp(gatewayAheadMs);
    return { t1, t2, t3: now, now, ...quality, regions: readings };
  }

  async #read(region: string, { tripMs, aheadMs }: Conditions["regions"][number]): Promise<object> {
    const { gatewayAheadMs } = this.#conditions;
    const cross = async (): Promise<void> => this.#device.pauseOutside(tripMs / 2 + exponential(this.#random, 0.5));
    this.calls += 1;

    const t1 = this.#stamp(gatewayAheadMs);
    await cross();
    const t2 = this.#stamp(aheadMs);
    await cross();
    return { region, reachable: true, t1, t2, t3: t2, t4: this.#stamp(gatewayAheadMs) };
  }

  #stamp(aheadMs: number): number {
    const { stepMs } = this.#conditions;
    return Math.floor((this.#device.trueMs + aheadMs) / stepMs) * stepMs;
  }
}

/** 10 ms in each direction, with little jitter, to a gateway in western Europe. All of Synod's clocks are right. */
export function fibre(random: Random): Conditions {
  const delay = (): number => 10 + exponential(random, 1);
  const regions = [140, 84, 5].map((tripMs) => ({ tripMs, aheadMs: 0 }));
  return { up: delay, down: delay, loss: 0, isCold: false, stepMs: 1, gatewayAheadMs: 0, regions };
}
