/**
 * Token buckets in one isolate's memory. They limit the requests of API tokens, token exchanges, and failed logins by
 * address. A charge is accepted while its bucket holds one unit, and may leave the bucket negative. So a batch that
 * exceeds the burst passes, and later requests are refused until the bucket has refilled (SPEC Z15). Pure.
 */
import { limits } from "../../../src/support/limits.ts";
import { Lru } from "../../../src/support/memory/lru.ts";
import { Problem } from "../responses/problems.ts";

export interface Rate {
  readonly perSecond: number;
  readonly burst: number;
  /** How far below zero a bucket may fall. By default there is no limit. */
  readonly debt?: number;
}

export class Buckets {
  readonly #buckets = new Lru<{ left: number; at: number }>(limits.tokens.cachedTokens);

  /** @returns the time until the next charge is accepted, in ms. */
  waitMs(name: string, rate: Rate, now: number): number {
    return Math.max(0, ((1 - this.#filled(name, rate, now).left) / rate.perSecond) * 1000);
  }

  charge(name: string, rate: Rate, now: number, units = 1): void {
    const bucket = this.#filled(name, rate, now);
    bucket.left = Math.max(bucket.left - units, -(rate.debt ?? Infinity));
  }

  #filled(name: string, { perSecond, burst }: Rate, now: number): { left: number } {
    const bucket = this.#buckets.get(name);
    if (bucket === null) {
      const full = { left: burst, at: now };
      this.#buckets.set(name, full);
      return full;
    }
    bucket.left = Math.min(burst, bucket.left + (Math.max(0, now - bucket.at) * perSecond) / 1000);
    bucket.at = Math.max(bucket.at, now);
    return bucket;
  }
}

export const tooOften = (detail: string, waitMs: number): Problem =>
  new Problem("rate-limited", detail, { headers: { "retry-after": String(Math.ceil(waitMs / 1000)) } });
