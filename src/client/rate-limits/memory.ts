/**
 * What the library remembers of rate limits: refusals, and reserved permits (SPEC K12, K14). Any request of a Worker may
 * use it, but never waits for the promise of another request (G14).
 */
import { rateLimitLimits } from "../../support/limits/rate-limits.ts";
import { Lru } from "../../support/lru.ts";
import { RefusalMemory, type Demand } from "../../support/refusal-memory.ts";
import { msSince, type Moment } from "../limited.ts";
import { isInWorker } from "../transport/runtime.ts";
import type { Transport } from "../transport/transport.ts";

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
  /** The permits that the store had left at the last response. */
  #elsewhere = 0;

  add(lot: Lot, elsewhere: number): void {
    this.#lots.push(lot);
    this.#elsewhere = elsewhere;
  }

  /** Hands out `cost` permits. @returns an estimate of the remaining ones, or null if the reserve has too few. */
  take(cost: number): number | null {
    this.#lots = this.#lots.filter(({ count, asked, lifeMs }) => count > 0 && msSince(asked) < lifeMs);
    const held = this.#lots.reduce((sum, { count }) => sum + count, 0);
    if (held < cost) return null;
    let missing = cost;
    for (const lot of this.#lots) {
      const taken = Math.min(missing, lot.count);
      lot.count -= taken;
      missing -= taken;
    }
    return held - cost + this.#elsewhere;
  }
}

export class LimitMemory {
  readonly refusals = new RefusalMemory();
  /** By name, and then by `limit` and `per`. */
  readonly #reserves = new Lru<Lru<Reserve>>(rateLimitLimits.rememberedNames);

  reserveOf(name: string, { limit, perMs }: Demand): Reserve {
    const ofName = this.#reserves.get(name) ?? new Lru<Reserve>(4);
    const reserve = ofName.get(`${limit}/${perMs}`) ?? new Reserve();
    ofName.set(`${limit}/${perMs}`, reserve);
    this.#reserves.set(name, ofName);
    return reserve;
  }

  forget(name: string): void {
    this.refusals.forget(name);
    this.#reserves.delete(name);
  }
}

/** The most combinations of address, namespace and token for which a Worker keeps a memory, for each `fetch`. */
const sharedMemories = 64;

const shared = new WeakMap<object, Lru<LimitMemory>>();

/**
 * A Worker often makes a client for each request. So there, clients share a memory if they send equal requests through
 * the same binding, or through the platform's `fetch`.
 */
export function memoryFor({ origin }: Transport): LimitMemory {
  if (origin === null || !isInWorker()) return new LimitMemory();
  const memories = shared.get(origin.through) ?? new Lru<LimitMemory>(sharedMemories);
  const memory = memories.get(origin.address) ?? new LimitMemory();
  memories.set(origin.address, memory);
  shared.set(origin.through, memories);
  return memory;
}
