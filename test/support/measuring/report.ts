/** Prints benchmark results with machine, date and method, so that they can be compared later. */
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { cpus } from "node:os";

export const print = (line: string): void => void process.stdout.write(`${line}\n`);

/** The processor and the runtimes. */
export function machine(): string {
  const processors = cpus();
  const model = processors[0]?.model.replaceAll(/\((R|TM)\)/g, "").trim() ?? "an unknown processor";
  return `${processors.length} cores (${model}), Node ${process.versions.node}, workerd ${workerd()}`;
}

/** @param command what was run; `method` one or two sentences on how the figures come about. */
export function printHead(command: string, method: string): void {
  const revision = spawnSync("git", ["describe", "--always", "--dirty"], { encoding: "utf8" }).stdout?.trim();
  print(`${command}, ${new Date().toISOString().slice(0, 16)}Z, revision ${revision || "unknown"}`);
  print(machine());
  print(`${method}\n`);
}

/** The pinned version is the installed one. */
function workerd(): string {
  const text = readFileSync(new URL("../../../package.json", import.meta.url), "utf8");
  return (JSON.parse(text) as { readonly devDependencies: { readonly workerd: string } }).devDependencies.workerd;
}

type Rows = readonly (readonly string[])[];

/** A table in Markdown. The first row is its head. */
export function markdownOf([head = [], ...rows]: Rows): string {
  const lineOf = (cells: readonly string[]): string =>
    `|${cells.map((cell) => (cell === "" ? " |" : ` ${cell} |`)).join("")}`;
  return [lineOf(head), `|${"---|".repeat(head.length)}`, ...rows.map(lineOf)].join("\n");
}

export const printTable = (rows: Rows): void => print(`${markdownOf(rows)}\n`);

export function median(values: readonly number[]): number {
  const sorted = values.toSorted((left, right) => left - right);
  return sorted[Math.floor(sorted.length / 2)] ?? Number.NaN;
}
