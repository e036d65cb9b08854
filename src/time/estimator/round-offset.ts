/**
 * The single offset that a round has measured: ranks the agreeing sources, drops outliers, and averages the rest, as
 * NTP does (RFC 5905, sections 11.2.2 and 11.2.3). The result serves the estimate, and never the bounds. Pure.
 */
import { cluster, combine } from "./combine.ts";
import type { EstimatedSource, RoundOffset } from "./source.ts";

/**
 * Sources are ranked by their stratum, which counts the servers up to a reference clock, and by their root distance,
 * which is their largest possible error. One stratum counts as much as this distance (MAXDIST in RFC 5905).
 */
const distancePerStratumMs = 1000;

/**
 * @param slope how fast the offset drifts, give or take `slopeError`. It carries each answer forward to `now`.
 * @returns null if none of the sources has a usable answer from this round.
 */
export function combinedOffset(
  sources: readonly EstimatedSource[],
  now: number,
  slope: number,
  slopeError: number,
): RoundOffset | null {
  const candidates = sources.flatMap((source) => {
    const measured = source.roundOffset(now, slope, slopeError);
    const quality = source.quality(now, slope);
    return measured === null || quality === null ? [] : [{ ...measured, ...quality, stratum: source.stratum }];
  });
  candidates.sort((a, b) => (a.stratum - b.stratum) * distancePerStratumMs + a.distance - b.distance);

  const [best, ...others] = cluster(candidates);
  if (best === undefined) return null;
  return { offset: combine([best, ...others]).offset, radius: best.radius };
}
