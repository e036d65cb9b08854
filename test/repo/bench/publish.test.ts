import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { Comparison } from "../../../bench/comparison.ts";
import { latencyChart, outageChart, throughputChart } from "../../../bench/publish/charts.ts";
import { headlineOf, latenciesIn } from "../../../bench/publish/headline.ts";
import { filesOf, filesOfPart, filesOfReadme } from "../../../bench/publish/pages.ts";
import type { Report } from "../../../bench/run.ts";

const conditions = { commit: "abc", machine: "2 cores" };
const [short, long] = [
  { medianMs: 500, worstMs: 1_000 },
  { medianMs: 1_500, worstMs: 2_000 },
];
const pauses = ["decision", "put"].map((call) => ({ call, synod: short, etcd: long }));
const ratios = ["library", "http", "enqueue", "jobs"].flatMap((group) =>
  ["decisions", "puts", "linearizable gets", "calls", "jobs done"].flatMap((load) =>
    [1, 63, 64].map((clients) => ({ group, load, clients, ratio: clients / 100 })),
  ),
);
const names =
  "region-sets doctor proposal-work sales capacity clock other-outages http library resident bridge enqueue jobs bursts local-bursts isolates first-requests binding lookup-costs command first-write calls growth limits backup fleet";
const rowsOf = (...rows: readonly string[]): readonly (readonly string[])[] =>
  ["Name", ...rows].map((row) => row.split(";"));
const tables = {
  ...Object.fromEntries(names.split(" ").map((name) => [name, rowsOf(`$& ${name}`)])),
  proposals: rowsOf("wnam;66;80;1.2;140", "enam;66;81;1.2;70", "weur;84;95;1.1;160", "Sydney;200;350;1.8;270"),
  "distant-lookups": rowsOf("wnam;72;135", "enam;73;68", "weur;90;150", "Sydney;215;271"),
  "distant-writes": rowsOf("wnam;1;2;3;4;5", "Sydney;440;980;278;670;273"),
  cities: rowsOf("Tokyo;1;2;3;4;5", "Sydney;203;398;395;669;269;316"),
  "cold-reads": rowsOf("London;146;147;148;152"),
  latency: rowsOf(
    "Northern California;1;230;1;1;165",
    "Montreal;1;167;1;1;84",
    "Ireland;1;220;1;1;157",
    "Singapore;1;1,364;1;1;292",
    "São Paulo;1;313;1;1;210",
  ),
  cold: rowsOf("proposal;170;250;860", "lookup;90;180;470"),
  outage: rowsOf("decision;1;2 (3);4 (5);500 (900);1,500 (2,000)", "lookup;1;2 (3);;120 (130);"),
  writes: rowsOf("puts;512;1;2", "decisions;1;70;270", ";512;900;400", "decisions with random ids;512;300;410"),
  "http-decisions": rowsOf("decisions;1;80;280", ";63;600;1,200", "decisions with random ids;63;510;1,100"),
  overload: rowsOf(
    "three processes;proposals;70 % and a pause of 5 s;1,500;120 %",
    "etcd;proposals;70 % and a pause of 5 s;2,000;90 %",
  ),
  lookups: rowsOf(
    "lookups of 3 instances;1;3;4",
    "lookups of 3 instances;63;5;6",
    "lookups of 100 instances;63;8;9",
    "the time;63;7;",
  ),
};
const report: Report = { tables, ratios, pauses, programs: ["etcd 1"] };

const readPage = (path: string): string => readFileSync(new URL(`../../../${path}`, import.meta.url), "utf8");
const publish = (changes: Partial<Report> = {}, wasBusy = false, read = readPage) =>
  filesOf(conditions, [{ conditions, wasBusy, report: { ...report, ...changes } }], read);

test("a ratio is the median of the rounds' ratios", async () => {
  const comparison = new Comparison("http", "etcd", 3);
  const sides = [
    [100, 300, 200],
    [200, 600, 100],
  ].map((rates) => async (round: number) => rates[round] ?? 0);
  await comparison.add("puts", 1, sides);
  expect(comparison.tables["http"]?.[1]).toEqual(["puts", "1", "200", "200", "0.50"]);
});

test("a run replaces the blocks of the manual, and keeps the text around them", () => {
  const files = publish();
  const around = (text = ""): string => text.replaceAll(/^<!-- measured:[^]*?^<!-- end -->/gm, "");
  for (const [path, text] of files) if (path.endsWith(".md")) expect(around(text)).toBe(around(readPage(path)));
  expect(files.get("docs/internals/rates.md")).toContain("library -->\n\n| Name |\n|---|\n| $& library |\n\n<!-- end");
  expect(files.get("docs/operating/cost-and-speed.md")).toContain("commit abc");
  for (const figures of [
    "western Europe | **95 ms** | 160 ms |",
    "region hangs | **0.50 s** | 1.5 s |",
    "100 instances, over plain HTTP | 8 | **9** |",
    "(etcd: npm's `etcd3`) | 300 | **410** |",
    "| The same with rising ids | **900** | 400 |",
    "| Decisions a second with random ids, over plain HTTP (etcd: its JSON gateway) | 510 | **1,100** |",
    "of their capacity | **100 %** | 90 % |",
    "| A lock from Sydney | 440 ms | **278 ms** |",
    "(simulated) | **146 ms** | 152 ms |",
    "likewise | 669 ms | **316 ms** |",
  ]) {
    expect(files.get("README.md")).toContain(figures);
  }
  expect(publish({}, false, (path) => files.get(path) ?? "")).toEqual(files);
});

test("a part that runs alone replaces only its table, and names its run", () => {
  const page = "docs/internals/rates.md";
  const part = { conditions, wasBusy: true, report: { tables: { lookups: [...tables.lookups, ["new"]] } } };
  const text = filesOfPart("lookups", part, readPage).get(page) ?? "";
  const own = /<!-- measured: lookups[^]*?<!-- end -->/;
  expect(text.replace(own, "")).toBe(readPage(page).replace(own, ""));
  expect(own.exec(text)?.[0]).toMatch(/\| new \|[^]*--alone lookups` measured commit abc[^]*rough/);
});

test("only tables that follow each other share the note on their run", () => {
  const page = "docs/operating/cost-and-speed.md";
  const { proposals, outage, "distant-lookups": distant } = tables;
  const part = { conditions, wasBusy: false, report: { tables: { proposals, "distant-lookups": distant, outage } } };
  const text = filesOfPart("some", part, readPage).get(page) ?? "";
  const blockOf = (name: string): string =>
    new RegExp(`<!-- measured: ${name} -->[^]*?<!-- end -->`).exec(text)?.[0].replaceAll("\n", " ") ?? "";

  expect(blockOf("proposals")).toMatch(/--alone some` measured commit abc.* That run also gave the next table\./);
  expect(blockOf("distant-lookups")).not.toContain("--alone");
  expect(blockOf("outage")).toContain("--alone some` measured commit abc");
  expect(blockOf("outage")).not.toContain("also gave");
});

test("the part on latency redraws its chart if it runs alone", () => {
  const { proposals, latency, "distant-lookups": lookups } = tables;
  const part = { conditions, wasBusy: false, report: { tables: { proposals, latency, "distant-lookups": lookups } } };
  const image = "docs/images/latency.svg";
  expect(filesOfPart("latency", part, readPage).get(image)).toBe(publish().get(image));
});

test("the README repeats the figures of the pages on performance, rates and further measurements", () => {
  const page = readPage("docs/operating/cost-and-speed.md");
  const further = ["docs/internals/rates.md", "docs/internals/measurements.md"].map(readPage);
  expect(readPage("README.md")).toContain(headlineOf([page, ...further].join("\n")));
  expect([...filesOfReadme(readPage)]).toEqual([["README.md", readPage("README.md")]]);
  const timesIn = (chart: string): readonly string[] => chart.match(/>\d+ ms</g) ?? [];
  expect(timesIn(readPage("docs/images/latency.svg"))).toEqual(timesIn(latencyChart(latenciesIn(page), "")));
});

test("the pages and the charts say if the machine was busy", () => {
  const warned = (wasBusy: boolean): number =>
    [...publish({}, wasBusy).values()].filter((text) => text.includes("shared the machine")).length;
  expect([warned(false), warned(true)]).toEqual([0, 6]);
});

test.each<[Partial<Report>, string]>([
  [{ tables: {} }, "has not measured the block"],
  [{ tables: { ...tables, other: [] } }, "no page has a block for other"],
  [{ tables: { ...tables, "http-decisions": rowsOf() } }, "has no row for decisions"],
])("nothing is written if results and pages do not match (%#)", (changes, message) => {
  expect(() => publish(changes)).toThrow(message);
});

const barsOf = (chart: string): readonly string[] =>
  [...chart.matchAll(/width="(\d+)" height="12" class="(\w+)"/g)].map(([, length, colour]) => `${colour} ${length}`);

test("half and twice the rate have bars of the same length", () => {
  const shown = [0.5, 2, 4].map((ratio) => ({ group: "http", load: `<${ratio}>`, clients: 63, ratio }));
  expect(barsOf(throughputChart(shown, ""))).toEqual(["orange 44", "blue 44", "blue 88"]);
  expect(throughputChart(shown, "")).toContain("&lt;4>");
});

test("the bars of an outage begin at zero", () => {
  expect(barsOf(outageChart(pauses.slice(1), ""))).toEqual(["blue 105", "grey 315"]);
});

test("the chart of latency has a proposal and a lookup from each region and from Sydney, with one scale", () => {
  const chart = publish().get("docs/images/latency.svg") ?? "";
  const times = [...chart.matchAll(/>(\d+) ms</g)].map(([, ms]) => Number(ms));
  expect(times).toEqual([80, 140, 72, 135, 81, 70, 73, 68, 95, 160, 90, 150, 350, 270, 215, 271]);
  expect(barsOf(chart)).toEqual(
    times.map((ms, at) => `${at % 2 === 0 ? "blue" : "grey"} ${Math.round((220 * ms) / 350)}`),
  );
});
