/** Measures `synod --version` of built packages, beside a Node process that runs an empty file. */
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { median } from "../../test/support/measuring/report.ts";
import { inTurns } from "../comparison.ts";
import { timed, whole, type Run, type Table } from "../run.ts";

/** A start is short and varies much, so each round has several. */
const startsPerRound = 6;

export interface BuiltPackage {
  /** The name in the tables. */
  readonly name: string;
  readonly directory: string;
  /** The sources from which it was built. */
  readonly checkout: string;
}

export async function commandTable({ resources, rounds }: Run, packages: readonly BuiltPackage[]): Promise<Table> {
  const emptyFile = join(resources.directory, "empty.mjs");
  writeFileSync(emptyFile, "");
  const files = [...packages.map(({ directory }) => join(directory, "dist/synod.js")), emptyFile];
  const turns = files.map((file) => async () => timed(async () => execFileSync(process.execPath, [file, "--version"])));

  // The first start fills caches.
  await inTurns(1, turns);
  const mediansMs = (await inTurns(rounds * startsPerRound, turns)).map(median);

  return [
    ["Elapsed, ms", ...packages.map(({ name }) => name), "Node with an empty file"],
    ["`synod --version`", ...mediansMs.map(whole)],
  ];
}
