/** A selection of tests must not leave out what it names. `ci.test.ts` checks the steps that use these selections. */
import { globSync, readdirSync } from "node:fs";
import { join, resolve } from "node:path";
import { describe, expect, it } from "vitest";
import { setsOf } from "../../releases/recorded/stored-sets.ts";
import { folderOf, lastRelease, released } from "../../releases/recorded/versions.ts";
import { vitestArguments } from "../../support/selection.ts";
import { unmatchedFilters } from "../../support/unmatched-filters.ts";

const root = resolve(import.meta.dirname, "../../..");

describe("a run of Vitest", () => {
  const path = resolve("test/e2e/client.test.ts");
  const ran = [{ path, hasRunTests: true }];
  const skipped = [{ path, hasRunTests: false }];

  it("fails if one of its paths matches no file", () => {
    expect(unmatchedFilters(["run", "--project", "processes", "e2e/console/", "client.test"], ran)).toEqual([
      'No test file of this run matches "e2e/console/". The flag --slow selects the files *.slow.test.ts.',
    ]);
  });

  it.each(["./test/e2e", "Client", "test/e2e/client.test.ts:12", path])("accepts the path %s", (filter) => {
    expect(unmatchedFilters(["run", filter], skipped)).toEqual([]);
  });

  it("fails if --testNamePattern=lock selects no test", () => {
    const flag = "--testNamePattern=lock";
    expect(unmatchedFilters(["run", flag], skipped)).toHaveLength(1);
    expect(unmatchedFilters(["run", flag], [...skipped, ...ran])).toEqual([]);
  });
});

it.each([
  [["test/sim"], ["test/sim", "--exclude=**/*.slow.test.ts"]],
  [
    ["--slow", "test/sim"],
    ["test/sim", "--exclude=**/!(*.slow).test.ts"],
  ],
  [["test/sim/cold.slow.test.ts"], ["test/sim/cold.slow.test.ts"]],
])("`npm test` with %j runs a slow file only on request", (args, passed) => {
  expect(vitestArguments(args)).toEqual(passed);
});

it("each recorded release is listed, and each of its recordings of data and backups is read", () => {
  const folders = readdirSync(join(root, "test/releases/recorded")).filter((name) => /^\d/.test(name));
  expect(folders.toSorted()).toEqual(released.toSorted());

  for (const version of released) {
    const recordings = globSync("*.jsonl", { cwd: folderOf(version) });
    const read = [...(version === lastRelease ? ["api"] : []), ...setsOf(version)].map((name) => `${name}.jsonl`);
    expect(recordings.toSorted(), version).toEqual(read.toSorted());
  }
});
