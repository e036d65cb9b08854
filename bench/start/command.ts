/** Measures `synod --version` of two built packages, beside a Node process that runs an empty file. */
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { median } from "../../test/support/measuring/report.ts";
import { inTurns } from "../comparison.ts";
import { timed, whole, type Run, type Table } from "../run.ts";

/** A start is short and varies much, so each round has several. */
const startsPerRound = 6;

/** The folders of the built packages. */
export interface Packages {
  readonly own: string;
  readonly release: string;
}

export async function commandTable({ resources, rounds }: Run, packages: Packages, version: string): Promise<Table> {
  const emptyFile = join(resources.directory, "empty.mjs");
  writeFileSync(emptyFile, "");
  const files = [join(packages.own, "dist/synod.js"), join(packages.release, "dist/synod.js"), emptyFile];
  const turns = files.map((file) => async () => timed(async () => execFileSync(process.execPath, [file, "--version"])));

  // The first start fills caches.
  await inTurns(1, turns);
  const [ownMs = 0, releaseMs = 0, nodeMs = 0] = (await inTurns(rounds * startsPerRound, turns)).map(median);

  const share = (ownMs - nodeMs) / (releaseMs - nodeMs);
  return [
    ["Elapsed, ms", "Now", version, "Bare Node", "Share above bare Node"],
    ["`synod --version`", whole(ownMs), whole(releaseMs), whole(nodeMs), share.toFixed(2)],
  ];
}
