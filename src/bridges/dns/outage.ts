/**
 * Tracks whether the deployments of `synod dns --serve-stale` answer. An outage begins when a query fails or is late, and
 * ends with the next answer from a region. Other answers say nothing, because a gateway sends them even while all regions
 * hang. Meanwhile a probe repeats a query, so that an idle bridge notices the end too. Any answer to the probe, or its
 * refusal, also ends the outage.
 */
import type { DnsQuery } from "../../dns/message.ts";
import { keyOf } from "./cache.ts";
import { bridgeLimits } from "./limits.ts";

export interface OutageOptions {
  /** Sends the query to the deployments, and reports the result to this `Outage`. */
  readonly probe: (query: DnsQuery) => void;
  readonly now: () => number;
  readonly log: (line: string) => void;
}

export class Outage {
  readonly #options: OutageOptions;
  #current: { readonly since: number; readonly probed: DnsQuery; readonly probes: NodeJS.Timeout } | null = null;
  #lastAnswered: { readonly query: DnsQuery; readonly at: number } | null = null;

  constructor(options: OutageOptions) {
    this.#options = options;
  }

  get isOngoing(): boolean {
    return this.#current !== null;
  }

  noteFailure(query: DnsQuery, sentAt: number): void {
    const { probe, now, log } = this.#options;
    const last = this.#lastAnswered;
    const hasAnsweredSince = last !== null && last.at > sentAt;
    if (this.#current !== null || hasAnsweredSince) return;

    // The probe prefers a query that has worked, because the failed one may be the only one that fails.
    const probed = last?.query ?? query;
    const probes = setInterval(probe, bridgeLimits.probeMs, probed).unref();
    this.#current = { since: now(), probed, probes };
    log("an outage has begun: no deployment answers, so queries get their last answer");
  }

  noteAnswer(query: DnsQuery, { isFromRegion }: { readonly isFromRegion: boolean }): void {
    const { now, log } = this.#options;
    if (isFromRegion) this.#lastAnswered = { query, at: now() };
    if (this.#current === null) return;

    const isProbe = keyOf(query) === keyOf(this.#current.probed);
    if (!isFromRegion && !isProbe) return;

    clearInterval(this.#current.probes);
    log(`the outage has ended after ${Math.round((now() - this.#current.since) / 1000)} s`);
    this.#current = null;
  }
}
