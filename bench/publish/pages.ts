/** Puts the results of a run into the manual, between the lines `<!-- measured: NAME -->` and `<!-- end -->`. Pure. */
import { CommandError } from "../../src/program/errors.ts";
import { markdownOf } from "../../test/support/measuring/report.ts";
import type { Report } from "../run.ts";
import { latencyChart, outageChart, throughputChart } from "./charts.ts";
import { headlineOf, latenciesIn } from "./headline.ts";

/** What all parts of a run have in common. */
export interface Conditions {
  readonly commit: string;
  readonly machine: string;
}

export interface Part {
  readonly conditions: Conditions;
  readonly wasBusy: boolean;
  readonly report: Report;
}

/** Six rounds give each pair of a leader and a follower once. */
export const outageRounds = 6;

const performancePage = "docs/operating/cost-and-speed.md";
const pages = [
  performancePage,
  "docs/internals/rates.md",
  "docs/internals/measurements.md",
  "docs/operating/deploying.md",
  "docs/guides/frameworks.md",
];
const outageImage = "docs/images/outage.svg";
const latencyImage = "docs/images/latency.svg";
/** The blocks `standing` and `steady` belong to `bench/cost`. */
const block = /^(<!-- measured: (?!standing |steady )(\S+) -->)$[^]*?^(<!-- end -->)$/gm;

function required<Figure>(figure: Figure | undefined, name: string): Figure {
  if (figure === undefined) throw new CommandError(`the run has not measured ${name}`);
  return figure;
}

/** Never breaks a line between a number and its unit `s`. */
const wrapped = (text: string): string => text.replaceAll(/(.{1,136})(?: (?!s\b)|$)/g, "$1\n").trimEnd();

/** Empty if the machine was idle. */
const warningOf = (parts: readonly Part[]): string =>
  parts.some(({ wasBusy }) => wasBusy)
    ? "These figures are rough: the run shared the machine with other programs."
    : "";

/** The README repeats figures of the other pages. */
function readmeOf(read: (path: string) => string): string {
  const headline = headlineOf(pages.map((path) => read(path)).join("\n"));
  const fill = (_: string, start: string, __: string, end: string): string => [start, headline, end].join("\n\n");
  return read("README.md").replaceAll(block, fill);
}

const withHeadline = (files: Map<string, string>, read: (path: string) => string): Map<string, string> =>
  files.set(
    "README.md",
    readmeOf((path) => files.get(path) ?? read(path)),
  );

/** @returns the new text of the README alone, from the tables that the manual already has. */
export function filesOfReadme(read: (path: string) => string): ReadonlyMap<string, string> {
  return new Map([["README.md", readmeOf(read)]]);
}

const drawLatencies = (files: ReadonlyMap<string, string>, warning: string): string =>
  latencyChart(latenciesIn(files.get(performancePage) ?? ""), warning);

/** Names the command, the commit, the machine and the other programs. */
function originOf(words: string, { commit, machine }: Conditions, parts: readonly Part[]): string {
  const programs = new Intl.ListFormat("en-GB").format(new Set(parts.flatMap(({ report }) => report.programs ?? [])));
  const command = `npm run bench -- ${words}`;
  const origin = `\`${command}\` measured commit ${commit} on a Linux machine with ${machine}.`;
  return programs === "" ? origin : `${origin} It compared Synod with ${programs}.`;
}

/** Replaces the tables of one part. Tables that follow each other share one note, below the first of them. */
function withTablesOf({ tables }: Report, origin: string, page: string): string {
  const names = Array.from(page.matchAll(block), ([, , name = ""]) => name);
  const isNew = (at: number): boolean => tables[names[at] ?? ""] !== undefined;

  return page.replaceAll(block, (old: string, start: string, name: string, end: string): string => {
    const rows = tables[name];
    if (rows === undefined) return old;

    const at = names.indexOf(name);
    if (isNew(at - 1)) return [start, markdownOf(rows), end].join("\n\n");

    let further = 0;
    while (isNew(at + further + 1)) further += 1;
    const next = further === 1 ? "the next table" : `the next ${further} tables`;
    const note = further === 0 ? origin : `${origin} That run also gave ${next}.`;
    return [start, markdownOf(rows), wrapped(note), end].join("\n\n");
  });
}

/** @returns the new text of each page. Only the tables of this part change, and a note names the run that they are from. */
export function filesOfPart(name: string, part: Part, read: (path: string) => string): ReadonlyMap<string, string> {
  const { conditions, report } = part;
  const origin = `${originOf(`publish --alone ${name}`, conditions, [part])} ${warningOf([part])}`.trimEnd();
  const files = new Map(pages.map((path) => [path, withTablesOf(report, origin, read(path))]));
  if (report.pauses !== undefined) files.set(outageImage, outageChart(report.pauses, warningOf([part])));
  if (name === "latency") files.set(latencyImage, drawLatencies(files, warningOf([part])));
  return withHeadline(files, read);
}

/** @returns the new text of each file. @throws {CommandError} unless each block has a result, and each result a block. */
export function filesOf(
  conditions: Conditions,
  parts: readonly Part[],
  read: (path: string) => string,
): ReadonlyMap<string, string> {
  const reports = parts.map(({ report }) => report);
  const ratios = reports.flatMap((report) => report.ratios ?? []);
  const pauses = reports.flatMap((report) => report.pauses ?? []);
  const warning = warningOf(parts);
  const warned = (text: string): string => (warning === "" ? text : `**${warning}**\n\n${text}`);
  const hangs = `Each kind of hang was measured ${outageRounds} times.`;
  const blocks = new Map([
    ...reports.flatMap(({ tables }) => Object.entries(tables).map(([name, rows]) => [name, markdownOf(rows)] as const)),
    ["warning", warned("").trimEnd()],
    ["run", warned(wrapped(`${originOf("publish", conditions, parts)} ${hangs}`))],
  ]);
  const unused = new Set(blocks.keys());
  const fill = (_: string, start: string, name: string, end: string): string => {
    unused.delete(name);
    return [start, required(blocks.get(name), `the block "${name}"`), end].join("\n\n");
  };
  const files = new Map(pages.map((path) => [path, read(path).replaceAll(block, fill)]));
  if (unused.size > 0) throw new CommandError(`no page has a block for ${[...unused].join(", ")}`);
  return withHeadline(files, read)
    .set("docs/images/performance.svg", throughputChart(ratios, warning))
    .set(latencyImage, drawLatencies(files, warning))
    .set(outageImage, outageChart(pauses, warning));
}
