/**
 * `npm run bench -- chart FILE...`: prints the tables of the performance page from files of `npm run bench -- --json`, and
 * redraws its chart. The tables and the chart state the run of each figure.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { chartOf } from "./compare/chart.ts";
import { captionOf, sectionsOf, tablesOf, type Run } from "./compare/summary.ts";
import { libraryTables } from "./library/tables.ts";
import { print, printTable } from "../test/support/measuring/report.ts";

function main(files: readonly string[]): void {
  if (files.length === 0) throw new Error("name the files that `npm run bench -- --json FILE` has written");
  const runs = files.map((file) => JSON.parse(readFileSync(file, "utf8")) as Run);
  const sections = sectionsOf(runs);
  for (const run of runs) {
    print(`${run.command === undefined ? "" : `\`${run.command}\` on `}${captionOf(run)}:\n`);
    for (const table of [...libraryTables(run.series, run.burst), ...tablesOf(run)]) printTable(table);
  }
  writeFileSync(new URL("../docs/images/performance.svg", import.meta.url), chartOf(sections));
}

try {
  main(process.argv.slice(2));
} catch (error) {
  console.error(`bench: ${(error as Error).message}`);
  process.exitCode = 2;
}
