/**
 * Measures how fast each acceptor answers, so that a request that needs only a majority goes to the fastest ones first.
 * Measurements expire, so an acceptor that was slow, dead or far away is tried again. Affects liveness only (Q1).
 *
 * Barriers use this, because each reply costs a call, a row and an `fsync`. Writes go to all acceptors: further votes
 * protect against a lost disk, and spare readers a wait for the leader.
 */
import type { Instant } from "../../support/brand.ts";
import { limits } from "../../support/limits.ts";
import { majorityOf, type Members } from "../../paxos/membership.ts";

export class AcceptorLatency {
  readonly #home: string;
  /** The moving average of each acceptor's answer time in ms. `Infinity` if it did not answer. */
  readonly #took = new Map<string, number>();
  /** When all acceptors were last asked. */
  #lookedAt = -Infinity;

  /** @param home this replica's own region, which is always the nearest. */
  constructor(home: string) {
    this.#home = home;
  }

  answered(region: string, ms: number): void {
    const before = this.#took.get(region) ?? Infinity;
    this.#took.set(region, before === Infinity ? ms : before + (ms - before) / 4);
  }

  /** Records that an acceptor did not answer, or was slower than usual. That acceptor is then asked last. */
  failed(region: string): void {
    this.#took.set(region, Infinity);
  }

  /** The answer time of a region's acceptor in ms, or null if it is unknown. */
  measured(region: string): number | null {
    const took = this.#tookOf(region);
    return took === Infinity ? null : took;
  }

  /** The acceptors to ask first: the nearest majority. All of them if there are too few or no recent measurements. */
  nearest(members: Members, now: Instant): readonly string[] {
    const regions = members.map(({ region }) => region);
    const known = regions.filter((region) => this.#tookOf(region) < Infinity);
    const majority = majorityOf(members.length);
    if (known.length < majority || now - this.#lookedAt >= limits.log.nearestMs) {
      this.#lookedAt = now;
      return regions;
    }
    return known.toSorted((a, b) => this.#distance(a) - this.#distance(b)).slice(0, majority);
  }

  /** The time in ms to wait for these acceptors before the others are asked. */
  hedgeDelayMs(regions: readonly string[]): number {
    return limits.log.nearestTimeoutMs + 2 * Math.max(...regions.map((region) => this.#tookOf(region)));
  }

  #tookOf(region: string): number {
    return this.#took.get(region) ?? Infinity;
  }

  #distance(region: string): number {
    return region === this.#home ? -1 : this.#tookOf(region);
  }
}
