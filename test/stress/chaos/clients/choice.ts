/**
 * Chooses a client's next region at random, but rarely one that has just failed. Otherwise all clients would soon wait
 * for the one region that hangs.
 */
import { integerBetween, type Random } from "../../../../src/support/random.ts";

const avoidedForMs = 1_500;

/** The probability of trying a region that has just failed. */
const retryFailedShare = 0.1;

export class Choice {
  readonly #random: Random;
  readonly #regions: readonly string[];
  readonly #failedAt = new Map<string, number>();

  constructor(random: Random, regions: readonly string[]) {
    this.#random = random;
    this.#regions = regions;
  }

  next(): string {
    const now = performance.now();
    const fresh = this.#regions.filter((region) => now - (this.#failedAt.get(region) ?? -Infinity) > avoidedForMs);
    const among = fresh.length === 0 || this.#random.next() < retryFailedShare ? this.#regions : fresh;
    const region = among[integerBetween(this.#random, 0, among.length - 1)];
    if (region === undefined) throw new Error("no region to choose from");
    return region;
  }

  failed(region: string): void {
    this.#failedAt.set(region, performance.now());
  }
}
