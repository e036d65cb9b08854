/** Puts the results of a run into the manual, between the lines `<!-- measured: NAME -->` and `<!-- end -->`. Pure. */
import { CommandError } from "../../src/program/errors.ts";
import { markdownOf } from "../../test/support/measuring/report.ts";
import type { Pause, Ratio, Report, Spread } from "../run.ts";
import { outageChart, throughputChart } from "./charts.ts";

/** What all parts of a run have in common. */
export interface Conditions {
  readonly commit: string;
  readonly machine: string;
  readonly isQuick: boolean;
}

export interface Part {
  readonly conditions: Conditions;
  readonly wasBusy: boolean;
  readonly report: Report;
}

/** Six rounds give each pair of a leader and a follower once. */
export const outageRounds = 6;

const pages = ["README.md", "docs/operating/performance.md", "docs/internals/measurements.md"];
const block = /^(<!-- measured: (\S+) -->)$[^]*?^(<!-- end -->)$/gm;

function required<Figure>(figure: Figure | undefined, name: string): Figure {
  if (figure === undefined) throw new CommandError(`the run has not measured ${name}`);
  return figure;
}

/** Never breaks a line between a number and its unit `s`. */
const wrapped = (text: string): string => text.replaceAll(/(.{1,136})(?: (?!s\b)|$)/g, "$1\n").trimEnd();

function headline(ratios: readonly Ratio[], pauses: readonly Pause[]): string {
  const ratioOf = (group: string, load: string, clients: number): string => {
    const found = ratios.find((one) => one.group === group && one.load.startsWith(load) && one.clients === clients);
    return required(found, `${group}, ${load}, ${clients}`).ratio.toFixed(2);
  };
  const pauseOf = (call: string, system: "synod" | "etcd"): Spread =>
    required(pauses.find((one) => one.call === call)?.[system], `${call} of ${system} in an outage`);
  const seconds = (ms: number): string => `${(ms / 1_000).toFixed(ms < 995 ? 2 : 1)} s`;
  const [decision, put, etcdPut] = [pauseOf("decision", "synod"), pauseOf("put", "synod"), pauseOf("put", "etcd")];
  const three = (group: string, clients: number): string =>
    ["decisions", "puts", "linearizable gets"]
      .map((load) => ratioOf(group, load, clients))
      .join(", ")
      .replace(/,(?= \S+$)/, " and");
  const [decisions, puts, gets] = ["decisions", "puts", "linearizable gets"].map((load) =>
    ratioOf("library", load, 64),
  );
  return [
    `**When the leader's region hangs,** the longest decision takes ${seconds(decision.medianMs)}. The longest put takes ${seconds(put.medianMs)}, and ${seconds(etcdPut.medianMs)} in etcd. These are medians of the hangs, under steady traffic, with round trips of 60 to 100 ms between three regions. In the worst hang, a put took ${seconds(put.worstMs)}, and ${seconds(etcdPut.worstMs)} in etcd.`,
    `**Against etcd's Node client \`etcd3\`,** Synod's library with 64 concurrent callers makes ${decisions} times as many decisions a second, ${puts} times as many puts, and ${gets} times as many linearizable gets. With one caller, these ratios are ${three("library", 1)}.`,
    `**Over plain HTTP,** where concurrent calls share no request, the same ratios against etcd are ${three("http", 63)} with 63 clients. With one client, they are ${three("http", 1)}.`,
    `**Against BullMQ,** Synod adds ${ratioOf("enqueue", "calls", 64)} times as many jobs a second with 64 callers, and ${ratioOf("enqueue", "calls", 1)} times as many with one. With 64 workers that each take one job at a time, it finishes ${ratioOf("jobs", "jobs done", 64)} times as many. Synod stores three copies of each job, and BullMQ's Redis stores one.`,
  ]
    .map((item) => `- ${wrapped(item).replaceAll("\n", "\n  ")}`)
    .join("\n");
}

/** Empty if the run was exact. */
function warningOf(isQuick: boolean, parts: readonly Part[]): string {
  const doubts = [
    isQuick && "was a short one",
    parts.some(({ wasBusy }) => wasBusy) && "shared the machine with other programs",
  ];
  const doubt = doubts.filter((one) => one !== false).join(", and ");
  return doubt === "" ? "" : `These figures are rough: the run ${doubt}.`;
}

/** Names the command, the commit, the machine and the other programs. */
function originOf(words: string, { commit, machine, isQuick }: Conditions, parts: readonly Part[]): string {
  const programs = new Intl.ListFormat("en-GB").format(new Set(parts.flatMap(({ report }) => report.programs ?? [])));
  const command = `npm run bench -- ${words}${isQuick ? " --quick" : ""}`;
  const origin = `\`${command}\` measured commit ${commit} on a Linux machine with ${machine}.`;
  return programs === "" ? origin : `${origin} It compared Synod with ${programs}.`;
}

/** @returns the new text of each page. Only the tables of this part change, and each names the run that it is from. */
export function filesOfPart(name: string, part: Part, read: (path: string) => string): ReadonlyMap<string, string> {
  const { conditions, report } = part;
  const origin = originOf(`publish --alone ${name}`, conditions, [part]);
  const note = wrapped(`This table is from a separate run. ${origin} ${warningOf(conditions.isQuick, [part])}`);
  const fill = (old: string, start: string, table: string, end: string): string => {
    const rows = report.tables[table];
    return rows === undefined ? old : [start, markdownOf(rows), note, end].join("\n\n");
  };
  return new Map(pages.map((path) => [path, read(path).replaceAll(block, fill)]));
}

/** @returns the new text of each file. @throws {CommandError} unless each block has a result, and each result a block. */
export function filesOf(
  conditions: Conditions,
  parts: readonly Part[],
  read: (path: string) => string,
): ReadonlyMap<string, string> {
  const { machine, isQuick } = conditions;
  const reports = parts.map(({ report }) => report);
  const ratios = reports.flatMap((report) => report.ratios ?? []);
  const pauses = reports.flatMap((report) => report.pauses ?? []);
  const warning = warningOf(isQuick, parts);
  const warned = (text: string): string => (warning === "" ? text : `**${warning}**\n\n${text}`);
  const hangs = `Each kind of hang was measured ${isQuick ? "once" : `${outageRounds} times`}.`;
  const place = `These figures are from one machine with ${machine.split(" (")[0]}, which runs the clients and all servers.`;
  const blocks = new Map([
    ...reports.flatMap(({ tables }) => Object.entries(tables).map(([name, rows]) => [name, markdownOf(rows)] as const)),
    ["headline", warned(`${wrapped(`${place} ${hangs}`)}\n\n${headline(ratios, pauses)}`)],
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
  return files
    .set("docs/images/performance.svg", throughputChart(ratios, warning))
    .set("docs/images/outage.svg", outageChart(pauses, warning));
}
