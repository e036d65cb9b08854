/** The time routes of a gateway on virtual time, with distances, wrong clocks and the real rate limit. */
import { limits } from "../../../src/support/limits.ts";
import { Lru } from "../../../src/support/memory/lru.ts";
import { counterKey, spend, type Bucket } from "../../../workers/http/permissions/time-rate-limit.ts";
import { problemOf } from "./scripted-server.ts";

/** The one-way delays from the gateway, in ms. */
const distances: Readonly<Record<string, number>> = { wnam: 1, enam: 35, weur: 75 };
const hangMs = 1500;

export class TimeGateway {
  /** How far each clock is ahead, in ms. Null: the region hangs. The gateway has the clock of `wnam`. */
  readonly ahead: Record<string, number | null> = { wnam: 0, enam: 0, weur: 0 };
  /** The one-way delay between a client and the gateway, in ms. */
  linkMs = 10;
  /** Each clock advances in steps of `tick_ms`. */
  readonly quality = { tick_ms: 1, leap: 0, stratum: 3, root_delay_ms: 0, root_dispersion_ms: 27, radius_ms: 28 };
  requests = 0;
  refusals = 0;
  readonly #counts = new Map<string, number>();
  readonly #buckets = new Lru<Bucket>(10);
  /** A test may then slow down the timers of its client, without delaying the network. */
  readonly #setTimeout = setTimeout;
  readonly #countsByMinute: boolean;

  /** @param countsByMinute counts as Cloudflare's rate limiter does, and not with the gateway's own buckets. */
  constructor(countsByMinute = true) {
    this.#countsByMinute = countsByMinute;
  }

  /** All clients have the same address. */
  readonly fetch = async (url: string): Promise<Response> => {
    this.requests += 1;
    await this.#sleep(this.linkMs);
    const response = await this.#respond(new URL(url));
    await this.#sleep(this.linkMs);
    return response;
  };

  /** A browser's `fetch` for another origin, which sends a preflight for each URL that is not in its cache. */
  browser(): (url: string) => Promise<Response> {
    const allowedUntil = new Map<string, number>();
    return async (url) => {
      if (Date.now() >= (allowedUntil.get(url) ?? 0)) {
        await this.#sleep(2 * this.linkMs);
        allowedUntil.set(url, Date.now() + 600_000);
      }
      return this.fetch(url);
    };
  }

  /** A `fetch` behind a cache that ignores `no-store`. */
  cached(): (url: string) => Promise<Response> {
    const kept = new Map<string, Response>();
    return async (url) => {
      const response = kept.get(url) ?? (await this.fetch(url));
      kept.set(url, response);
      return new Response(await response.clone().text(), response);
    };
  }

  async #respond({ pathname, searchParams }: URL): Promise<Response> {
    const [t1, region, t2] = [searchParams.get("t1"), searchParams.get("region"), this.#now("wnam")];
    if (!(await this.#allows(region))) {
      this.refusals += 1;
      const problem = problemOf(429, "rate-limited", { retryable: true });
      return Response.json(problem, { status: 429, headers: { "retry-after": "1" } });
    }
    if (pathname === "/time/regions") {
      const regions = await Promise.all(Object.keys(distances).map(async (name) => this.#read(name)));
      const now = this.#now("wnam");
      return Response.json({ t1, t2, t3: now, now, ...this.quality, regions });
    }
    const read = await this.#read(region ?? "wnam");
    return read.reachable ? Response.json({ ...read, t1, ...this.quality }) : Response.json({}, { status: 503 });
  }

  async #allows(region: string | null): Promise<boolean> {
    const limit = async ({ key }: { readonly key: string }) => {
      const window = `${key} ${Math.floor(Date.now() / 60_000)}`;
      const count = (this.#counts.get(window) ?? 0) + 1;
      this.#counts.set(window, count);
      return Promise.resolve({ success: count <= limits.time.timeBurst });
    };
    const counter = this.#countsByMinute ? { limit } : undefined;
    return spend(counterKey("203.0.113.1", region), counter, this.#buckets, Date.now()).then(
      () => true,
      () => false,
    );
  }

  async #read(region: string) {
    if (this.ahead[region] === null) return this.#sleep(hangMs).then(() => ({ region, reachable: false }));
    const t1 = this.#now("wnam");
    await this.#sleep(distances[region] ?? 0);
    const t2 = this.#now(region);
    await this.#sleep(distances[region] ?? 0);
    return { region, reachable: true, t1, t2, t3: t2, t4: this.#now("wnam") };
  }

  async #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.#setTimeout(resolve, ms));
  }

  #now(region: string): number {
    // A test may round `Date.now` for its client.
    const exact = new Date().getTime() + (this.ahead[region] ?? 0);
    return exact - (exact % this.quality.tick_ms);
  }
}
