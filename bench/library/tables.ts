/** Writes the library's results as the tables of the performance page. Pure. */
import { median } from "../../test/support/measuring/report.ts";
import { loads } from "../compare/loads.ts";
import type { Series, Trial } from "../compare/measure.ts";
import { whole, type Table } from "../compare/summary.ts";
import { ratios, spread } from "../compare/table.ts";
import { delayMs, distantPerSecond, names } from "./names.ts";
import type { Burst } from "./traffic.ts";

const middle = ({ turns }: Series, of: (turn: Trial) => number): number => median(turns.map(of));
const rate = (series: Series | undefined): string =>
  series === undefined ? "" : whole(middle(series, ({ perSecond }) => perSecond));
const ratio = (own: Series, other: Series | undefined): string =>
  other === undefined ? "" : spread(ratios(own, other), 2);
const latency = (series: Series | undefined): string =>
  series === undefined
    ? ""
    : `${whole(middle(series, ({ p50Ms }) => p50Ms))}; ${whole(middle(series, ({ p99Ms }) => p99Ms))}`;

const loneLoads: ReadonlySet<string> = new Set([loads.decisions, loads.putOne, loads.limit, loads.limitReserve]);
const lone: readonly ((turn: Trial) => number)[] = [
  ({ p50Ms }) => p50Ms,
  ({ perSecond }) => 1e3 / perSecond,
  ({ p99Ms }) => p99Ms,
];

/** The processor time of a call in the client and in the server. */
function processorTime(series: Series | undefined): string {
  if (series === undefined) return "";
  const client = middle(series, ({ generatorCores = Number.NaN, perSecond }) => (generatorCores * 1e6) / perSecond);
  return `${whole(client)}; ${whole(middle(series, ({ cpuUs = Number.NaN }) => cpuUs))}`;
}

/** @returns no table if the run has not measured the library. */
export function libraryTables(series: readonly Series[], burst: Burst | undefined): readonly Table[] {
  const of = (name: string): readonly Series[] => series.filter(({ system }) => system === name);
  const beside = ({ load, connections }: Series, name: string): Series | undefined =>
    of(name).find((one) => one.load === load && one.connections === connections);
  const rates = of(names.shared).map((own, at, all) => {
    const [rival, unshared] = [beside(own, names.etcd3) ?? beside(own, names.bullMq), beside(own, names.unshared)];
    const title = rival === undefined ? own.load : `${own.load}, against ${rival.system}`;
    return [
      all[at - 1]?.load === own.load ? "" : title,
      whole(own.connections),
      rate(own),
      rate(rival),
      ratio(own, rival),
      rate(unshared),
      ratio(own, unshared),
      processorTime(own),
      processorTime(rival),
    ];
  });
  const costs = ["Synod's µs: client; server", "Rival's µs"];
  return [
    [["Per second", "Callers", "Synod", "Rival", "Ratio", "Sharing off", "On / off", ...costs], ...rates],
    [
      [`${distantPerSecond} calls a second, ${delayMs} ms away`, "Median; 99th percentile, ms", "With sharing off"],
      ...of(names.distantShared).map((own) => [own.load, latency(own), latency(beside(own, names.distantUnshared))]),
    ],
    [
      ["One caller", "Median, ms", "Mean, ms", "99th percentile, ms"],
      ...of(names.shared)
        .filter(({ load, connections }) => connections === 1 && loneLoads.has(load))
        .map((own) => [own.load, ...lone.map((figure) => middle(own, figure).toFixed(3))]),
    ],
    [
      ["Puts at once", "Seconds", "The client's memory before, MiB", "Its peak, MiB"],
      ...(burst === undefined
        ? []
        : [[whole(burst.calls), burst.seconds.toFixed(1), whole(burst.beforeMiB), whole(burst.peakMiB)]]),
    ],
  ].filter(({ length }) => length > 1);
}
