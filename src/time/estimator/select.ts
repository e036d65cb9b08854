/**
 * Selection of honest sources by interval majority, after Marzullo and RFC 5905, section 11.2.1. Pure. Each source
 * gives an interval for the true time. If more than half of all configured sources are honest, the true time lies in
 * more than half of the intervals, so the result is the smallest interval that contains all such points. The part on
 * which *most* sources agree would be narrower, but a dishonest minority can move that part. RFC 5905 also requires
 * that a source's midpoint lies inside; like chrony and ntpd-rs, this code does not, because wide but honest sources
 * would fail. A source without an answer counts as one that agrees with no other, so that the rest cannot become a
 * majority.
 */
import type { Interval } from "./causality.ts";
import type { SelectionRefusal } from "../reading.ts";

export interface Selected {
  /** The true time lies here, if more than half of the sources are honest. */
  readonly agreed: Interval;
  /** The positions of the sources in the largest group that agrees ("truechimers" in NTP). */
  readonly truechimers: readonly number[];
  readonly falsetickers: readonly number[];
}

const majorityOf = (associations: number): number => Math.floor(associations / 2) + 1;

/**
 * @param associations the number of configured sources, with or without an answer.
 * @param needed how many must agree: at least a majority.
 */
export function select(
  intervals: readonly Interval[],
  associations = intervals.length,
  needed = majorityOf(associations),
): Selected | { readonly refusal: SelectionRefusal } {
  if (intervals.length === 0) return { refusal: "no-answers" };
  const least = Math.max(needed, majorityOf(associations));
  if (intervals.length < least) return { refusal: "too-few-answers" };
  const { agreed, best } = sweep(intervals, least);
  if (agreed === null) return { refusal: "no-majority" };
  const truechimers: number[] = [];
  const falsetickers: number[] = [];
  for (const [position, { low, high }] of intervals.entries()) {
    const holds = best.some((region) => low <= region.low && high >= region.high);
    (holds ? truechimers : falsetickers).push(position);
  }
  return { agreed, truechimers, falsetickers };
}

/** Visits all ends in order. Intervals are closed, so at the same value beginnings come before ends. */
function sweep(
  intervals: readonly Interval[],
  least: number,
): { readonly agreed: Interval | null; readonly best: readonly Interval[] } {
  const edges = intervals
    .flatMap(({ low, high }) => [
      { at: low, begins: true },
      { at: high, begins: false },
    ])
    .sort((a, b) => a.at - b.at || Number(b.begins) - Number(a.begins));
  let depth = 0;
  let deepest = 0;
  let from: number | null = null;
  let to = -Infinity;
  let best: Interval[] = [];
  for (const [position, { at, begins }] of edges.entries()) {
    if (begins) {
      depth += 1;
      if (depth >= least) from ??= at;
      if (depth > deepest) best = [];
      deepest = Math.max(deepest, depth);
      // The region with this depth ends at the next edge.
      if (depth === deepest) best.push({ low: at, high: edges[position + 1]?.at ?? at });
    } else {
      if (depth >= least) to = at;
      depth -= 1;
    }
  }
  return { agreed: from === null ? null : { low: from, high: to }, best };
}

/** The leap warning that more than half of the sources give; 0 (none) otherwise. */
export function leapVote(leaps: readonly number[]): number {
  const majority = majorityOf(leaps.length);
  for (const leap of [1, 2]) if (leaps.filter((one) => one === leap).length >= majority) return leap;
  return 0;
}
