/**
 * Limits how often one address may ask for the time without an API token. Cloudflare's rate limiter counts the requests
 * if `[[ratelimits]]` is configured. Otherwise a token bucket in this isolate's memory does. Without a known address
 * (`npm start`) requests are not limited. Each socket has its own bucket.
 */
import { limits } from "../../../src/support/limits.ts";
import { Lru } from "../../../src/support/memory/lru.ts";
import { Problem } from "../responses/problems.ts";
import { memoryPart } from "../../context.ts";

/** A token bucket: it fills with time, and each request takes one token. */
export interface Bucket {
  readonly left: number;
  /** When `left` was computed, in ms. */
  readonly at: number;
}

/** The token bucket of each address that asks for the time. */
export const timeBucketsOf = memoryPart(() => new Lru<Bucket>(limits.gateway.rememberedObjects));

interface Counter {
  limit(options: { readonly key: string }): Promise<{ readonly success: boolean }>;
}

const fillMs = (limits.time.timeBurst / limits.time.timePerSecond) * 1000;
const full = (now: number): Bucket => ({ left: limits.time.timeBurst, at: now });

/** @returns the bucket after one request, and whether it had a token for it. */
function taken({ left, at }: Bucket, now: number): { readonly after: Bucket; readonly allowed: boolean } {
  // If the clock was set back, the bucket neither gains nor loses tokens. If it was set back by more than a bucket takes
  // to fill, the bucket fills from now on.
  const since = at - now > fillMs ? now : at;
  const filled = left + (Math.max(0, now - since) / 1000) * limits.time.timePerSecond;
  const most = Math.min(limits.time.timeBurst, filled);
  return most < 1
    ? { after: { left, at: since }, allowed: false }
    : { after: { left: most - 1, at: now }, allowed: true };
}

/** Takes one token from the bucket of this address. @returns false if it was empty. */
export function mayAsk(buckets: Lru<Bucket>, address: string, now: number): boolean {
  const { after, allowed } = taken(buckets.get(address) ?? full(now), now);
  buckets.set(address, after);
  return allowed;
}

/** The token bucket of one WebSocket. It limits requests even if the client's address is unknown. */
export class Budget {
  #bucket: Bucket;

  constructor(now: number) {
    this.#bucket = full(now);
  }

  mayAsk(now: number): boolean {
    const { after, allowed } = taken(this.#bucket, now);
    this.#bucket = after;
    return allowed;
  }
}

/**
 * The key under which a request is counted. Each region's clock has its own count, as each NTP server has. So clients
 * that poll all regions are not counted several times, and do not use up the requests for the list of regions.
 */
export const counterKey = (address: string | null, region: string | null): string | null =>
  address === null || region === null ? address : `${address} ${region}`;

const retryAfterSeconds = Math.max(1, Math.ceil(limits.time.timeIntervalMs / 1000));

/** The refusal of a client that asks for the time too often, like NTP's kiss-o'-death packet RATE. */
export const rateLimited = (): Problem =>
  new Problem("rate-limited", `ask for the time at most once in ${limits.time.timeIntervalMs / 1000} s`, {
    headers: { "retry-after": String(retryAfterSeconds) },
  });

/** @param key from `counterKey`. @throws {Problem} if there were too many requests with this key. */
export async function spend(
  key: string | null,
  counter: Counter | undefined,
  buckets: Lru<Bucket>,
  now: number,
): Promise<void> {
  if (key === null) return;
  const allowed = counter === undefined ? mayAsk(buckets, key, now) : (await counter.limit({ key })).success;
  if (!allowed) throw rateLimited();
}
