/**
 * Finds the time on which most sources agree, although some may have a wrong clock. This is a form of Marzullo's
 * algorithm (RFC 5905, section 11.2.1). Pure.
 *
 * Each source gives an interval, and an honest source's interval contains the true time. If more than half of the
 * sources are honest, the true time therefore lies in more than half of the intervals. The result spans all such
 * points:
 *
 *     A       [----------]
 *     B            [----------]
 *     C                              [-----]
 *     agreed       [-----]                     A and B are "truechimers", and C is a "falseticker".
 *
 * Three choices differ from what one might expect:
 * - The part in which the most intervals overlap would be narrower. But a wrong source could move that part away from
 *   the true time, so it only decides who is a truechimer.
 * - The majority is one of all configured sources. Otherwise a wrong source would win whenever the others are silent.
 * - RFC 5905 also requires a source's midpoint to lie in the result. That rejects honest sources with wide intervals,
 *   so this code omits the test, as chrony and ntpd-rs do.
 */
import { leapDeleted, leapInserted } from "../leap.ts";
import type { SelectionRefusal } from "../reading.ts";
import type { Interval } from "./causality.ts";

export interface Selected {
  /** The true time lies here, if more than half of the sources are honest. */
  readonly agreed: Interval;
  /** The positions in `intervals` of the sources in the largest group that agrees. If groups tie, all of them count. */
  readonly truechimers: readonly number[];
  /** The positions of the other sources. */
  readonly falsetickers: readonly number[];
}

const majorityOf = (sourceCount: number): number => Math.floor(sourceCount / 2) + 1;

/**
 * @param intervals one for each source that has answered.
 * @param sourceCount the number of configured sources, with or without an answer.
 * @param needed how many must agree. A number below a majority counts as a majority.
 */
export function select(
  intervals: readonly Interval[],
  sourceCount = intervals.length,
  needed = majorityOf(sourceCount),
): Selected | { readonly refusal: SelectionRefusal } {
  if (intervals.length === 0) return { refusal: "no-answers" };
  const quorum = Math.max(needed, majorityOf(sourceCount));
  if (intervals.length < quorum) return { refusal: "too-few-answers" };

  const { agreed, peaks } = findOverlaps(intervals, quorum);
  if (agreed === null) return { refusal: "no-majority" };

  const truechimers: number[] = [];
  const falsetickers: number[] = [];
  for (const [position, { low, high }] of intervals.entries()) {
    const containsPeak = peaks.some((peak) => low <= peak.low && high >= peak.high);
    (containsPeak ? truechimers : falsetickers).push(position);
  }
  return { agreed, truechimers, falsetickers };
}

interface Overlaps {
  /** From the first to the last point that lies in a quorum of the intervals. Null if there is no such point. */
  readonly agreed: Interval | null;
  /** The parts in which the greatest number of intervals overlap. */
  readonly peaks: readonly Interval[];
}

/** Walks over the edges of all intervals from left to right, and counts how many intervals are open. */
function findOverlaps(intervals: readonly Interval[], quorum: number): Overlaps {
  // Two intervals that only touch share that point. So at the same value, an opening edge comes before a closing one.
  const edges = intervals
    .flatMap(({ low, high }) => [
      { at: low, opens: true },
      { at: high, opens: false },
    ])
    .sort((a, b) => a.at - b.at || Number(b.opens) - Number(a.opens));

  let open = 0;
  let mostOpen = 0;
  let agreedLow: number | null = null;
  let agreedHigh = -Infinity;
  let peaks: Interval[] = [];
  for (const [position, { at, opens }] of edges.entries()) {
    if (opens) {
      open += 1;
      if (open >= quorum) agreedLow ??= at;
      if (open > mostOpen) {
        mostOpen = open;
        peaks = [];
      }
      // The count stays the same until the next edge, so the peak ends there.
      if (open === mostOpen) peaks.push({ low: at, high: edges[position + 1]?.at ?? at });
    } else {
      if (open >= quorum) agreedHigh = at;
      open -= 1;
    }
  }
  return { agreed: agreedLow === null ? null : { low: agreedLow, high: agreedHigh }, peaks };
}

/** The kind of leap second that more than half of the sources announce, as NTP's leap indicator. 0 means none. */
export function leapVote(indicators: readonly number[]): number {
  const majority = majorityOf(indicators.length);
  for (const kind of [leapInserted, leapDeleted]) {
    if (indicators.filter((indicator) => indicator === kind).length >= majority) return kind;
  }
  return 0;
}
