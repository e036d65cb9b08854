import { expect, test } from "vitest";
import { chartOf } from "../../../bench/compare/chart.ts";
import { loads } from "../../../bench/compare/loads.ts";
import type { Series } from "../../../bench/compare/measure.ts";
import { summaryOf, tableOf } from "../../../bench/compare/summary.ts";

const series = (system: string, load: string, connections: number, ...rates: number[]): Series => ({
  system,
  load,
  connections,
  turns: rates.map((perSecond) => ({ perSecond, p50Ms: 0, p99Ms: 0 })),
});

const run = {
  date: "2026-12-26T12:00:00Z",
  revision: "abc",
  machine: "2 cores <A&B>",
  series: [
    series("Synod", loads.puts, 1, 100, 300, 200),
    series("etcd", loads.puts, 1, 200, 600, 100),
    series("a row that three processes hold", loads.puts, 1, 125, 375, 250),
    series("Synod", loads.pipeline, 1, 4000),
    series("etcd", loads.batch, 1, 2000),
  ],
};

test("a ratio is the median over the rounds, and the pipeline is compared with etcd's transactions", () => {
  expect(tableOf(summaryOf(run)).slice(1)).toEqual([
    ["puts", "1", "200", "200", "0.50", "80 %"],
    ["puts in a pipeline", "1", "4,000", "2,000", "2.00", ""],
  ]);
});

test("bars start at zero and have the length of their ratios", () => {
  const chart = chartOf(run, summaryOf(run));
  const bars = [...chart.matchAll(/width="(\d+)" height="13" class="(\w+)"/g)].map(([, length, kind]) => [
    length,
    kind,
  ]);
  expect(bars).toEqual([
    ["100", "slower"],
    ["400", "faster"],
  ]);
  expect(chart).toContain("2 cores &lt;A&amp;B>, 2026-12-26, revision abc");
});

test("a run without a shown load is refused, so that no empty chart replaces the manual's", () => {
  for (const other of [{}, { series: [series("synod etcd", loads.puts, 1, 100)] }]) {
    expect(() => summaryOf(other)).toThrow("no load to show");
  }
  expect(() => summaryOf({ series: run.series.slice(0, 1) })).toThrow("no puts of etcd with 1 connections");
});
