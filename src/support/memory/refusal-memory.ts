/**
 * The recent refusals of rate limits, which a gateway and the library repeat without a request (SPEC K14). It never
 * allows a call, so no limit depends on it. Reads no clock.
 */
import { rateLimitLimits } from "../limits/rate-limits.ts";
import { Lru } from "./lru.ts";

/** A call's demand: `cost` permits of `limit` in `perMs`. */
export interface Demand {
  readonly limit: number;
  readonly perMs: number;
  readonly cost: number;
}

/** The state of a limit, as one call sees it. */
export interface Standing {
  /** The permits that are left. */
  readonly remaining: number;
  /** The time until the call's cost is available. 0: the call is allowed. */
  readonly retryAfterMs: number;
  /** The time until all permits are available. */
  readonly resetAfterMs: number;
}

/** The result of every call with the limit 0, which no stored permit can change (SPEC K18). */
export function standingAtZero({ perMs, cost }: Demand): Standing {
  const waitMs = cost === 0 ? 0 : perMs;
  return { remaining: 0, retryAfterMs: waitMs, resetAfterMs: waitMs };
}

interface Refusal {
  readonly demand: Demand;
  readonly standing: Standing;
  readonly at: number;
}

/** The refusals that are kept for one name, each for another `limit` or `per`. */
const refusalsPerName = 4;

const isSameLimit = (a: Demand, b: Demand): boolean => a.limit === b.limit && a.perMs === b.perMs;

export class RefusalMemory {
  readonly #names = new Lru<readonly Refusal[]>(rateLimitLimits.rememberedNames);

  /**
   * @param began when the call began, if it has waited.
   * @returns null unless a refusal shows that the store would have refused this call, too, at some moment of the call.
   */
  find(name: string, demand: Demand, now: number, began = now): Standing | null {
    const known = this.#names.get(name)?.find((one) => isSameLimit(one.demand, demand));
    if (known === undefined || demand.cost < known.demand.cost) return null;
    const { remaining, retryAfterMs, resetAfterMs } = known.standing;
    const ageMs = Math.floor(now - known.at);
    if (ageMs < 0 || began - known.at >= Math.min(retryAfterMs, rateLimitLimits.refusalMs)) return null;
    // A higher cost may need a longer wait. Its caller learns that from the store when it tries again.
    const left = (ms: number): number => Math.max(1, ms - ageMs);
    return { remaining, retryAfterMs: left(retryAfterMs), resetAfterMs: left(resetAfterMs) };
  }

  /** Keeps the result of a call if it is a refusal. @param now when the result arrived. */
  note(name: string, demand: Demand, standing: Standing, now: number): void {
    if (standing.retryAfterMs === 0) return;
    const others = this.#names.get(name)?.filter((one) => !isSameLimit(one.demand, demand)) ?? [];
    this.#names.set(name, [{ demand, standing, at: now }, ...others].slice(0, refusalsPerName));
  }

  forget(name: string): void {
    this.#names.delete(name);
  }
}
