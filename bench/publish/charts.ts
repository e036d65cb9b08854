/** Draws the charts of the manual. Each has its own background, so it stays readable if the page's colours differ from the system's. Pure. */
import type { Pause, Ratio, Spread } from "../run.ts";

const [width, margin, lineHeight, barHeight] = [720, 16, 18, 12];

const style = `text{font:13px system-ui,sans-serif;fill:#1f2328}.title{font-size:16px}.title,.heading{font-weight:600}.note{fill:#59636e}
.card{fill:#fff;stroke:#d1d9e0}.blue{fill:#0969da}.orange{fill:#bc4c00}.grey{fill:#8c959f}line{stroke:#1f2328}
@media (prefers-color-scheme:dark){text{fill:#f0f6fc}.note{fill:#9198a1}.card{fill:#0d1117;stroke:#3d444d}
.blue{fill:#4493f8}.orange{fill:#db6d28}.grey{fill:#656c76}line{stroke:#f0f6fc}}`;

const escaped = (words: string): string => words.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll("`", "");
const text = (x: number, y: number, words: string, kind = "", anchor = "start"): string =>
  `<text x="${x}" y="${y}" class="${kind}" text-anchor="${anchor}">${escaped(words)}</text>`;
const line = (x1: number, y1: number, x2: number, y2: number): string =>
  `<line x1="${x1}" y1="${y1}" x2="${x2}" y2="${y2}"/>`;
/** @param y the baseline of the text beside the bar. */
const bar = (from: number, to: number, y: number, colour: string): string =>
  `<rect x="${Math.min(from, to)}" y="${y - 11}" width="${Math.max(1, Math.abs(to - from))}" height="${barHeight}" class="${colour}"/>`;

/** @param parts drawn from 0 down to `partsHeight`, below the title and the notes. */
function card(title: string, notes: readonly string[], parts: readonly string[], partsHeight: number): string {
  const shown = notes.filter((note) => note !== "");
  const top = 30 + lineHeight * shown.length;
  const height = top + partsHeight + margin;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" width="${width}" height="${height}" role="img">`,
    `<title>${title}</title><style>${style}</style>`,
    `<rect x="0.5" y="0.5" width="${width - 1}" height="${height - 1}" rx="6" class="card"/>`,
    text(margin, 28, title, "title"),
    ...shown.map((note, at) => text(margin, 48 + lineHeight * at, note, "note")),
    `<g transform="translate(0 ${top})">`,
    ...parts,
    "</g></svg>\n",
  ].join("\n");
}

const groups = [
  { heading: "The library, against etcd3", names: ["writes", "library"] },
  { heading: "Plain HTTP, against etcd", names: ["http-decisions", "http"] },
  { heading: "The gRPC bridge, against etcd", names: ["bridge"] },
  { heading: "The library, against BullMQ", names: ["enqueue", "jobs"] },
];

/** Each bar begins at its column's line, which is the ratio 1. */
const columns = [
  { heading: "One client", x: 410, has: (clients: number) => clients === 1 },
  { heading: "63 or 64 clients", x: 600, has: (clients: number) => clients === 63 || clients === 64 },
];

/** Shows the loads that were measured with 63 or 64 clients. The scale is logarithmic, so half and twice are equally long. */
export function throughputChart(ratios: readonly Ratio[], warning: string): string {
  const shown = ratios.filter(({ clients }) => columns.some(({ has }) => has(clients)));
  const scale = 88 / Math.max(1, ...shown.map(({ ratio }) => Math.abs(Math.log2(ratio))));
  let y = 30;
  const parts = columns.map(({ heading, x }) => text(x, y, heading, "heading", "middle"));
  for (const { heading, names } of groups) {
    parts.push(text(margin, y, heading, "heading"));
    const top = y + 6;
    for (const [load, own] of Map.groupBy(
      shown.filter(({ group }) => names.includes(group)),
      (one) => one.load,
    )) {
      if (own.every(({ clients }) => clients === 1)) continue;
      y += lineHeight + 2;
      parts.push(text(margin, y, load));
      for (const { x, has } of columns) {
        for (const { ratio } of own.filter(({ clients }) => has(clients))) {
          const [colour, labelX, anchor] = ratio < 0.995 ? ["orange", x + 6, "start"] : ["blue", x - 6, "end"];
          parts.push(
            bar(x, Math.round(x + scale * Math.log2(ratio)), y, colour),
            text(labelX, y, ratio.toFixed(2), "", anchor),
          );
        }
      }
    }
    parts.push(...columns.map(({ x }) => line(x, top, x, y + 5)));
    y += 30;
  }
  const notes = [
    "At the line, both are equally fast. To its right, Synod is faster. The scale is logarithmic.",
    warning,
  ];
  return card("Synod's rate divided by its rival's", notes, parts, y - 26);
}

export function outageChart(pauses: readonly Pause[], warning: string): string {
  const [left, right] = [190, 610];
  const mostMs = Math.max(...pauses.flatMap(({ synod, etcd }) => [synod.worstMs, etcd?.worstMs ?? 0]));
  const xOf = (ms: number): number => Math.round(left + ((right - left) * ms) / mostMs);
  const seconds = (ms: number): string => (ms / 1_000).toFixed(2);
  let y = 4;
  const row = (system: string, colour: string, { medianMs, worstMs }: Spread): readonly string[] => {
    y += lineHeight - 1;
    return [
      text(left - 8, y, system, "note", "end"),
      bar(left, xOf(medianMs), y, colour),
      line(xOf(medianMs), y - 5, xOf(worstMs), y - 5) + line(xOf(worstMs), y - 9, xOf(worstMs), y - 1),
      text(xOf(worstMs) + 6, y, `${seconds(medianMs)} s (${seconds(worstMs)})`),
    ];
  };
  const parts = pauses.flatMap(({ call, synod, etcd }) => {
    y += 8;
    const own = [...row("Synod", "blue", synod), text(margin, y, call)];
    return etcd === undefined ? own : [...own, ...row("etcd", "grey", etcd)];
  });
  const notes = [
    "Steady traffic, and round trips of 60 to 100 ms between three regions. Shorter is better.",
    "A bar is the median of the hangs, and its whisker is the worst hang.",
    warning,
  ];
  return card("The longest call while the leader's region hangs", notes, parts, y + 2);
}

/** The median times of one kind of call from one region, in ms. */
export interface Latency {
  readonly call: string;
  readonly region: string;
  readonly synodMs: number;
  readonly etcdMs: number;
}

/** Draws the kinds of calls side by side, with one scale. */
export function latencyChart(latencies: readonly Latency[], warning: string): string {
  const [firstLeft, panelWidth, longestBar] = [130, 290, 220];
  const mostMs = Math.max(...latencies.flatMap(({ synodMs, etcdMs }) => [synodMs, etcdMs]));
  const regions = [...new Set(latencies.map(({ region }) => region))];
  const calls = [...new Set(latencies.map(({ call }) => call))];
  const leftOf = (call: string): number => firstLeft + panelWidth * calls.indexOf(call);
  const topOf = (region: string): number => 42 + (2 * lineHeight + 8) * regions.indexOf(region);
  const labelledBar = (left: number, y: number, ms: number, colour: string): string => {
    const right = Math.round(left + (longestBar * ms) / mostMs);
    return bar(left, right, y, colour) + text(right + 6, y, `${ms} ms`);
  };
  const headings = calls.map((call) => text(leftOf(call), 22, call, "heading"));
  const labels = regions.flatMap((region) => [
    text(margin, topOf(region), region),
    text(firstLeft - 8, topOf(region), "Synod", "note", "end"),
    text(firstLeft - 8, topOf(region) + lineHeight, "etcd", "note", "end"),
  ]);
  const bars = latencies.flatMap(({ call, region, synodMs, etcdMs }) => [
    labelledBar(leftOf(call), topOf(region), synodMs, "blue"),
    labelledBar(leftOf(call), topOf(region) + lineHeight, etcdMs, "grey"),
  ]);
  const notes = [
    "Round trips of 66, 84 and 140 ms between the regions. etcd's leader is in enam. Shorter is better.",
    "Sydney is 140, 200 and 256 ms from the regions. The clients of both systems have an open connection.",
    warning,
  ];
  const bottom = Math.max(...regions.map(topOf)) + lineHeight;
  return card(
    "The time of one call, from the three default regions and from Sydney",
    notes,
    [...headings, ...labels, ...bars],
    bottom,
  );
}
