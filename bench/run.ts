/** What all benchmarks share: their flags, their clean-up, and the report that they print and `publish.ts` reads. */
import { writeFileSync } from "node:fs";
import { readChoice, readFlags, readInteger, readList } from "../src/cli/flags.ts";
import { explain } from "../src/program/errors.ts";
import { print, printHead, printTable } from "../test/support/measuring/report.ts";
import { Resources } from "../test/support/measuring/resources.ts";

/** The first row is the head. */
export type Table = readonly (readonly string[])[];

/** Synod's rate divided by its rival's. */
export interface Ratio {
  /** The name of the table that has the rates. */
  readonly group: string;
  readonly load: string;
  readonly clients: number;
  readonly ratio: number;
}

/** The median and the worst of several times, in ms. */
export interface Spread {
  readonly medianMs: number;
  readonly worstMs: number;
}

/** The longest call under steady traffic while the leader's region hangs. */
export interface Pause {
  readonly call: string;
  readonly synod: Spread;
  readonly etcd?: Spread | undefined;
}

export interface Report {
  /** By the name of their block in the manual. */
  readonly tables: Readonly<Record<string, Table>>;
  readonly ratios?: readonly Ratio[];
  readonly pauses?: readonly Pause[];
  /** The other programs, with their versions. */
  readonly programs?: readonly string[];
}

export interface Run<Flag extends string = never> {
  readonly resources: Resources;
  /** True if the run should be short, and may be inexact. */
  readonly isQuick: boolean;
  readonly rounds: number;
  readonly words: readonly string[];
  readonly isSet: (flag: Flag) => boolean;
  readonly integer: (flag: Flag, usual: number) => number;
  /** @returns undefined without the flag. */
  readonly text: (flag: Flag) => string | undefined;
  /** @returns undefined without the flag. */
  readonly choices: <Choice extends string>(flag: Flag, known: readonly Choice[]) => readonly Choice[] | undefined;
}

interface Benchmark<Flag extends string> {
  readonly name: string;
  /** What is measured, and how. */
  readonly method: string;
  /** The default of `--rounds`. Absent if the benchmark has no rounds. */
  readonly rounds?: number;
  /** The names of the positional arguments. */
  readonly words?: readonly string[];
  /** The help text of each flag. */
  readonly flags?: Readonly<Record<Flag, string>>;
  /** The flags that take no value. */
  readonly switches?: readonly NoInfer<Flag>[];
  readonly measure: (run: Run<Flag>) => Promise<Report>;
}

export const progress = (what: string): void => void process.stderr.write(`${what} ...\n`);

export const whole = (value: number): string => Math.round(value).toLocaleString("en-US");

export const keysOf = <Key extends string>(record: Readonly<Record<Key, unknown>>): Key[] =>
  Object.keys(record) as Key[];

export const times = <One>(count: number, make: (at: number) => One): One[] =>
  Array.from({ length: count }, (_, at) => make(at));

/** @returns the ms that `work` takes. */
export async function timed(work: () => Promise<unknown>): Promise<number> {
  const began = performance.now();
  await work();
  return performance.now() - began;
}

/** Ends the processes and removes the files of `task` afterwards. */
export async function withResources<Result>(task: (resources: Resources) => Promise<Result>): Promise<Result> {
  const resources = await Resources.open();
  try {
    const result = await task(resources);
    resources.log.check();
    return result;
  } finally {
    await resources.end();
  }
}

export async function runBenchmark<Flag extends string = never>(benchmark: Benchmark<Flag>): Promise<void> {
  await parseAndMeasure(benchmark).catch(explain);
}

async function parseAndMeasure<Flag extends string>(benchmark: Benchmark<Flag>): Promise<void> {
  const { name, method, rounds, words = [], measure } = benchmark;
  const flags: Readonly<Record<string, string>> = {
    ...benchmark.flags,
    ...(rounds !== undefined && { rounds: `how often each figure is measured (${rounds})` }),
    json: "a file that gets the results, for programs",
    quick: "a short, inexact run",
  };
  const switches = ["quick", ...(benchmark.switches ?? [])];
  const args = process.argv.slice(2);
  const given = readFlags(
    Object.keys(flags).filter((flag) => !switches.includes(flag)),
    args,
    words.length,
    switches,
  );
  if (given.help) {
    const lines = Object.entries(flags).map(
      ([flag, text]) => `  ${`--${flag}${switches.includes(flag) ? "" : " VALUE"}`.padEnd(20)}${text}`,
    );
    const usage = ["Usage: npm run bench --", name, ...words, "[flags]"].join(" ");
    return print([usage, "", method, "", ...lines].join("\n"));
  }
  const isSet = (flag: string): boolean => given.switches.has(flag);
  const isQuick = isSet("quick");
  const integer = (flag: string, usual: number): number => readInteger(`--${flag}`, given.values[flag], 1) ?? usual;
  const choices: Run<Flag>["choices"] = (flag, known) =>
    readList(`--${flag}`, given.values[flag])?.flatMap((text) => readChoice(`--${flag}`, text, known) ?? []);
  const run = {
    isQuick,
    rounds: integer("rounds", isQuick ? 1 : (rounds ?? 1)),
    words: given.words,
    isSet,
    integer,
    text: (flag: string) => given.values[flag],
    choices,
  };
  printHead(["npm run bench --", name, ...args].join(" "), method);
  const report = await withResources(async (resources) => measure({ ...run, resources }));
  if (report.programs !== undefined) print(`${report.programs.join(", ")}\n`);
  for (const table of Object.values(report.tables)) printTable(table);
  if (given.values["json"] !== undefined) writeFileSync(given.values["json"], JSON.stringify(report));
}
