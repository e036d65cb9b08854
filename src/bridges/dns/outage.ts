/**
 * Tracks whether the deployments of `synod dns --serve-stale` answer. An outage begins when a query fails or is late, and
 * ends with the next answer or refusal. Meanwhile a probe repeats a query, so that an idle bridge notices the end too.
 */
import { foldedLabel } from "../../dns/labels.ts";
import type { DnsQuery } from "../../dns/message.ts";
import { bridgeLimits } from "./limits.ts";

export interface OutageOptions {
  /** Sends the query to the deployments, and reports the result to this `Outage`. */
  readonly probe: (query: DnsQuery) => void;
  readonly now: () => number;
  readonly log: (line: string) => void;
}

export class Outage {
  readonly #options: OutageOptions;
  #current: { readonly since: number; readonly probes: NodeJS.Timeout } | null = null;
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
    if (this.#current !== null || hasAnsweredSince || !readsRegistry(query)) return;

    // The probe prefers a query that has worked, because the failed one may be the only one that fails.
    const probes = setInterval(probe, bridgeLimits.probeMs, last?.query ?? query).unref();
    this.#current = { since: now(), probes };
    log("an outage has begun: no deployment answers, so queries get their last answer");
  }

  noteAnswer(query: DnsQuery): void {
    const { now, log } = this.#options;
    if (!readsRegistry(query)) return;

    this.#lastAnswered = { query, at: now() };
    if (this.#current === null) return;

    clearInterval(this.#current.probes);
    log(`the outage has ended after ${Math.round((now() - this.#current.since) / 1000)} s`);
    this.#current = null;
  }
}

/**
 * Whether the query names a service or a node. A gateway answers other names even while all regions hang, so they say
 * nothing about an outage. One of them is `_tcp.service.synod`, which resolvers ask for on their way to a longer name.
 */
function readsRegistry({ question }: DnsQuery): boolean {
  const name = question.name.map(foldedLabel).join(".");
  const isServiceOrNode = /\.(service|node)\.([^.]+\.)?(synod|consul)$/.test(name);
  const isOnlyProtocol = /^_[^.]*\.service\./.test(name);
  return isServiceOrNode && !isOnlyProtocol;
}
