/**
 * Exponential back-off: the pauses between repeated attempts. The callers pass their own limits, because the client
 * library uses this file too. The store's rows depend on these results, so they must never change (SPEC L3).
 */
import type { Random } from "../random.ts";

/** The pause after a number of failures: `firstMs` after none, and `factor` times longer after each, up to `maxMs`. */
export function pauseAfter(failures: number, firstMs: number, maxMs: number, factor = 2): number {
  let pauseMs = firstMs;
  // A loop instead of `**`, because runtimes may round a power differently, but never a product.
  for (let counted = 0; counted < failures && pauseMs < maxMs; counted += 1) pauseMs *= factor;
  return Math.min(maxMs, pauseMs);
}

/** Doubles the last pause, for a caller that does not count failures. @param lastMs 0 if there was no pause yet. */
export const nextPause = (lastMs: number, firstMs: number, maxMs: number): number =>
  Math.min(maxMs, Math.max(firstMs, 2 * lastMs));

/** A random pause between 50% and 100% of `pauseAfter`. The jitter spreads callers that failed at the same time. */
export const backOffMs = (failures: number, firstMs: number, maxMs: number, random: Random): number =>
  pauseAfter(failures, firstMs, maxMs) * (0.5 + random.next() / 2);
