/** The table of `synod doctor --measure`: each figure beside the manual's assumption. Pure. */
import { milliseconds, seconds } from "./finding.ts";
import { jobCount } from "./job-load.ts";
import { mainJobs, silenceSeconds, type Measurement, type Sample } from "./measure.ts";

/** The simulated times of the manual's page on performance, for a caller in the leader's region, in ms. */
export const simulatedMs = {
  start: 300,
  warm: { proposal: 144, lookup: 113, time: 0 },
  cold: { proposal: 548, lookup: 420, time: 382 },
} as const;

export interface Figure {
  readonly figure: string;
  readonly measured: string;
  /** Empty if the manual assumes nothing. */
  readonly assumed: string;
}

/** The median, and the range. */
function summarise(times: readonly number[]): string {
  if (times.length === 0) return "no sample";
  const sorted = times.toSorted((a, b) => a - b);
  const middle = (sorted.length - 1) / 2;
  const median = milliseconds(((sorted[Math.floor(middle)] ?? 0) + (sorted[Math.ceil(middle)] ?? 0)) / 2);
  return times.length === 1 ? median : `${median} (${Math.min(...times)} to ${Math.max(...times)})`;
}

export function figuresOf({ samples, clocks, dataCentres, jobs }: Measurement): readonly Figure[] {
  const row = (figure: string, measured: string, assumed = ""): Figure => ({ figure, measured, assumed });
  const timesOf = (of: Sample["of"], state: Sample["state"], region?: string): readonly number[] =>
    samples
      .filter((one) => one.outcome === "ok" && one.of === of && one.state === state && one.region === region)
      .map(({ ms }) => ms);
  const mainRows = mainJobs.flatMap((job) => {
    // The manual's table is for the namespace `default`. Any other starts its objects after those of the token.
    const coldMs = simulatedMs.cold[job] + (job === "time" ? 0 : simulatedMs.start);
    return [
      row(`${job}, warm`, summarise(timesOf(job, "warm")), milliseconds(simulatedMs.warm[job])),
      row(`${job}, after silence`, summarise(timesOf(job, "cold")), milliseconds(coldMs)),
    ];
  });
  const regions = clocks?.regions ?? [];
  const starts = regions.flatMap((one) =>
    "delay_ms" in one ? timesOf("clock", "cold", one.region).map((ms) => Math.max(0, ms - one.delay_ms)) : [],
  );
  const regionRows = regions.flatMap((one) => {
    const [distance, offset] =
      "delay_ms" in one
        ? [milliseconds(one.delay_ms), `${Math.round(one.offset_ms)} ± ${milliseconds(one.error_bound_ms)}`]
        : ["no answer", "no answer"];
    return [
      row(`${one.region}, data centre`, dataCentres?.[one.region] ?? "unknown", "not shared with another region"),
      row(`${one.region}, round trip`, distance, "66 to 140 ms between the default regions"),
      row(`${one.region}, clock offset`, offset, `at most ${clocks?.assumed_error_ms} ms`),
    ];
  });
  return [
    ...mainRows,
    row("start of an object", summarise(starts), milliseconds(simulatedMs.start)),
    row("gateway, data centre", clocks?.dataCentre ?? "unknown"),
    ...regionRows,
    ...jobs.map(({ through, done, ms }) =>
      row(`jobs through ${through}`, `${done} done in ${seconds(ms)}`, `${jobCount} done`),
    ),
  ];
}

const notes = `Times are medians, with their range. They include the way from here to the gateway, which "time, warm" shows,
but no opening of a connection. The manual's times are simulated for a caller in the leader's region.
After silence, a proposal and a lookup assume ${simulatedMs.start} ms more than the manual's table of cold requests. That table is
for the namespace "default". This run uses another namespace, whose objects start after those that check the token.
The start is estimated from each region's clock, the smallest object, so it is a best case.
Round trips and offsets are those from the gateway.
Other traffic keeps objects awake, and then the times after ${silenceSeconds} s of silence are too low.

If a figure is far above the assumption, repeat the run. If it stays there:
- Warm times or round trips: choose regions nearer to your callers and to each other. See synod regions --help.
- Times after silence, or the start: give your calls a timeout well above the longest time, and your locks a longer ttl.
- A clock's offset: synod.now() can miss the true time. Use synod.clock(), which tolerates a minority of wrong clocks.`;

export function formatFigures(figures: readonly Figure[]): string {
  const rows = [{ figure: "Figure", measured: "Measured", assumed: "The manual assumes" }, ...figures];
  const padded = (row: Figure, column: keyof Figure): string =>
    row[column].padEnd(Math.max(...rows.map((one) => one[column].length)));
  const lines = rows.map((row) => `${padded(row, "figure")}  ${padded(row, "measured")}  ${row.assumed}`.trimEnd());
  return `\n${lines.join("\n")}\n\n${notes}\n`;
}
