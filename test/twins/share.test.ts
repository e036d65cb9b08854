/** Tests how CI chooses its share of the twins. */
import { afterEach, expect, it, vi } from "vitest";
import { catalogue } from "./catalogue/all.ts";
import { isSimulation } from "./judge.ts";
import { recordedSeed } from "./seeds.ts";
import { commitHash, shareOf } from "./share.ts";
import type { Twin } from "./twin.ts";

afterEach(() => vi.unstubAllEnvs());

it("a commit always gets the same share, and another commit gets another", () => {
  expect(shareOf(catalogue.toReversed(), "a")).toEqual(shareOf(catalogue, "a"));
  expect(shareOf(catalogue, "b")).not.toEqual(shareOf(catalogue, "a"));
});

it("in time the shares cover all twins that need no search for a seed", () => {
  const twins = catalogue.filter((_, index) => index % 12 === 0);
  const covered = new Set(Array.from({ length: 80 }, (_, commit) => shareOf(twins, String(commit))).flat());
  const needsSearch = ({ name, check }: Twin): boolean => isSimulation(check) && recordedSeed(name) === undefined;
  expect(covered).toEqual(new Set(twins.filter((twin) => !needsSearch(twin))));
});

it("there is a hash without git", () => {
  vi.stubEnv("PATH", "");
  expect(commitHash()).toMatch(/^[\da-f]{40}$/);
});
