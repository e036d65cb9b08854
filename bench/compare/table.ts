/** Formats the output of `npm run bench`: medians, ranges, and ratios of turns in the same round. Pure. */
import { median } from "../../test/support/measuring/report.ts";
import type { Series, Trial } from "./measure.ts";

export interface Row {
  readonly title: string;
  readonly connections: string;
  readonly subject: Series;
  readonly rival?: Series | undefined;
}

export const head = [
  "load",
  "connections",
  "Synod, per s",
  "etcd, per s",
  "Synod/etcd",
  "Synod p50, p99, ms",
  "etcd p50, p99, ms",
  "Synod CPU, µs each",
  "etcd CPU, µs each",
] as const;

export function cells({ title, connections, subject, rival }: Row): readonly string[] {
  return [
    title,
    connections,
    rates(subject),
    rates(rival),
    rival === undefined ? "" : spread(ratios(subject, rival), 2),
    latencies(subject),
    latencies(rival),
    processorTime(subject),
    processorTime(rival),
  ];
}

/** One ratio for each round, because background work affects both turns of a round alike. */
export function ratios(subject: Series, rival: Series): readonly number[] {
  return subject.turns.map(({ perSecond }, round) => perSecond / (rival.turns[round]?.perSecond ?? Number.NaN));
}

export function spread(values: readonly number[], digits: number): string {
  const [middle, low, high] = [median(values), Math.min(...values), Math.max(...values)].map((one) =>
    one.toLocaleString("en-US", { maximumFractionDigits: digits, minimumFractionDigits: digits }),
  );
  return values.length === 1 ? (middle ?? "") : `${middle} (${low}-${high})`;
}

const middle = (series: Series, of: (turn: Trial) => number | undefined): number =>
  median(series.turns.map((turn) => of(turn) ?? Number.NaN));

const rates = (series: Series | undefined): string =>
  series === undefined
    ? ""
    : spread(
        series.turns.map(({ perSecond }) => perSecond),
        0,
      );

const latencies = (series: Series | undefined): string =>
  series === undefined
    ? ""
    : `${middle(series, ({ p50Ms }) => p50Ms).toFixed(2)}, ${middle(series, ({ p99Ms }) => p99Ms).toFixed(2)}`;

function processorTime(series: Series | undefined): string {
  if (series?.turns[0]?.cpuUs === undefined) return "";
  return middle(series, ({ cpuUs }) => cpuUs).toFixed(0);
}
