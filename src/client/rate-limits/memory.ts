/**
 * What the library remembers of rate limits: refusals, and reserved permits (SPEC K12, K14, K19). Any request of a
 * Worker may use it, but never waits for the promise of another request (G14).
 */
import { rateLimitLimits, reserveMsOf } from "../../support/limits/rate-limits.ts";
import { Lru } from "../../support/memory/lru.ts";
import { RefusalMemory, type Demand, type Standing } from "../../support/memory/refusal-memory.ts";
import { msSince, type Moment } from "../lifetime/limited.ts";
import { sharedMemory } from "../transport/shared-memory.ts";
import type { Transport } from "../transport/transport.ts";
import { warnOnce } from "../errors/warning.ts";
import { Floods } from "./floods.ts";
import { testEpoch } from "../../support/test-hooks.ts";

/** Permits of one response. They may be handed out for `lifeMs` after the moment before their request. */
interface Lot {
  count: number;
  readonly asked: Moment;
  readonly lifeMs: number;
}

/** A request for more permits that is on its way. */
export interface Refill {
  readonly began: Moment;
  /** The permits of the request that no call waits for yet. */
  unclaimed: number;
  /** Settles when the permits are in the reserve. Null once no further call may wait for it. */
  arrived: Promise<unknown> | null;
}

/** The reserved permits of one name, `limit` and `per`. */
export class Reserve {
  refill: Refill | null = null;
  #lots: Lot[] = [];
  readonly #limit: number;
  readonly #perMs: number;
  /** The last response, and when its request began. */
  #last = { remaining: 0, resetAfterMs: 0, at: 0 };
  /** The permits that calls have asked for lately, and since when they have done so without a pause. */
  #use = { permits: 0, at: -Infinity, since: 0 };

  constructor({ limit, perMs }: Demand) {
    this.#limit = limit;
    this.#perMs = perMs;
  }

  add(lot: Lot, { remaining, resetAfterMs }: Standing): void {
    this.#lots.push(lot);
    this.#last = { remaining, resetAfterMs, at: lot.asked.steady };
  }

  /** The count decays. At a steady pace it equals the use in half of a reserve's life, so few permits expire unused. */
  noteUse(cost: number): void {
    const [now, { permits, at, since }] = [performance.now(), this.#use];
    const lives = Math.max(0, now - at) / reserveMsOf(this.#perMs);
    this.#use = { permits: permits * Math.exp(-2 * lives) + cost, at: now, since: lives > 1 ? now : since };
  }

  /** K19: the permits that the next request should take for a call, whose use was noted. */
  sizeFor(cost: number, most: number): number {
    return this.#isCrowded() ? cost : Math.max(cost, Math.min(most, Math.floor(this.#use.permits)));
  }

  /**
   * A reserved permit counts for the reserve's life and then for the period. With a period of 1 s, that costs a third of
   * the limit. @returns true if the period is short, and the pace of all clients leaves no room for that.
   */
  #isCrowded(): boolean {
    const lifeMs = reserveMsOf(this.#perMs);
    if (lifeMs <= this.#perMs / 10) return false;
    const observedMs = Math.min(this.#last.at - this.#use.since, this.#perMs);
    return (this.#limit - this.#last.remaining) * (this.#perMs + lifeMs) >= this.#limit * observedMs;
  }

  /** Hands out `cost` permits. @returns an estimate of the limit's state, or null if the reserve has too few. */
  take(cost: number): Standing | null {
    this.#lots = this.#lots.filter(({ count, asked, lifeMs }) => count > 0 && msSince(asked) < lifeMs);
    const held = this.#lots.reduce((sum, { count }) => sum + count, 0);
    if (held < cost) return null;
    let missing = cost;
    for (const lot of this.#lots) {
      const taken = Math.min(missing, lot.count);
      lot.count -= taken;
      missing -= taken;
    }
    const resetAfterMs = Math.max(0, Math.ceil(this.#last.resetAfterMs - (performance.now() - this.#last.at)));
    return { remaining: held - cost + this.#last.remaining, retryAfterMs: 0, resetAfterMs };
  }
}

export class LimitMemory {
  readonly epoch = testEpoch();
  readonly refusals = new RefusalMemory();
  readonly floods = new Floods();
  /** By name, and then by `limit` and `per`. */
  readonly #reserves = new Lru<Lru<Reserve>>(rateLimitLimits.rememberedNames);
  /** The `per` of each name's last call, in seconds. */
  readonly #periods = new Lru<number>(rateLimitLimits.rememberedNames);

  /** Warns if the name's last call had another period. */
  notePeriod(name: string, per: number): void {
    const last = this.#periods.get(name) ?? per;
    this.#periods.set(name, per);
    if (last === per) return;
    const fault = `is used with per: ${last} and per: ${per}, so these limits count each other's calls`;
    warnOnce(`limit: the name ${JSON.stringify(name)} ${fault}: give each period its own name`, "two periods");
  }

  reserveOf(name: string, demand: Demand): Reserve {
    const { limit, perMs } = demand;
    const ofName = this.#reserves.get(name) ?? new Lru<Reserve>(4);
    const reserve = ofName.get(`${limit}/${perMs}`) ?? new Reserve(demand);
    ofName.set(`${limit}/${perMs}`, reserve);
    this.#reserves.set(name, ofName);
    return reserve;
  }

  forget(name: string): void {
    this.refusals.forget(name);
    this.#reserves.delete(name);
  }
}

export const memoryFor = (transport: Transport): LimitMemory => sharedMemory(transport, LimitMemory);
