/** Prints benchmark results with machine, date and method, so that they can be compared later. */
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { cpus } from "node:os";

export const print = (line: string): void => void process.stdout.write(`${line}\n`);

export function circumstances(): Readonly<Record<"date" | "revision" | "machine", string>> {
  const revision = spawnSync("git", ["describe", "--always", "--dirty"], { encoding: "utf8" }).stdout.trim();
  const processors = cpus();
  return {
    date: new Date().toISOString(),
    revision: revision === "" ? "unknown" : revision,
    machine: `${processors.length} cores (${processors[0]?.model.trim() ?? "unknown"})`,
  };
}

/** @param command what was run; `method` one or two sentences on how the figures come about. */
export function printHead(command: string, method: string): void {
  const { date, revision, machine } = circumstances();
  print(`${command}, ${date.slice(0, 16)}Z, revision ${revision}`);
  print(`${machine}, Node ${process.version}, workerd ${workerd()}`);
  print(`${method}\n`);
}

/** The pinned version is the installed one. */
function workerd(): string {
  const text = readFileSync(new URL("../../../package.json", import.meta.url), "utf8");
  return (JSON.parse(text) as { readonly devDependencies: { readonly workerd: string } }).devDependencies.workerd;
}

/** A table in Markdown; the first row is its head. */
export function printTable(rows: readonly (readonly string[])[]): void {
  rows.forEach((row, index) => {
    print(`| ${row.join(" | ")} |`);
    if (index === 0) print(`|${row.map(() => "---|").join("")}`);
  });
  print("");
}

export function median(values: readonly number[]): number {
  const sorted = values.toSorted((left, right) => left - right);
  return sorted[Math.floor(sorted.length / 2)] ?? Number.NaN;
}
