/** The share of the twins that CI runs. Each commit gets another share, so that in time every twin is run. */
import { spawnSync } from "node:child_process";
import { hash } from "node:crypto";
import { isSimulation } from "./judge.ts";
import { recordedSeed } from "./seeds.ts";
import { root, sourceOf, sources } from "./sources.ts";
import type { Twin } from "./twin.ts";

/** This many twins take about 90 s of processor time. */
const shareSize = 9;

/** The hash of the commit. Without git, a hash of the source, which changes with most commits. */
export function commitHash(): string {
  const git = spawnSync("git", ["rev-parse", "HEAD"], { cwd: root, encoding: "utf8" });
  return git.status === 0 ? git.stdout.trim() : hash("sha1", sources().toSorted().map(sourceOf).join(""));
}

/** The search for a seed can take many minutes. */
const fitsShare = ({ name, check }: Twin): boolean => !isSimulation(check) || recordedSeed(name) !== undefined;

export function shareOf(twins: readonly Twin[], commit: string): readonly Twin[] {
  const rank = ({ name }: Twin): string => hash("sha256", `${commit} ${name}`);
  return twins
    .filter(fitsShare)
    .toSorted((a, b) => (rank(a) < rank(b) ? -1 : 1))
    .slice(0, shareSize);
}
