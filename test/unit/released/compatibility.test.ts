/** The choice of a release's tests, and the verdict on their results. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { differing } from "../../compatibility/differing.ts";
import { testsIn, withRepeatsSkipped } from "../../compatibility/repeats.ts";
import { droppedFiles, emptyChoices, testFilesOf } from "../../compatibility/selection.ts";
import { faultsIn, filesWithoutTests, type Differing, type Result } from "../../compatibility/verdict.ts";
import { includes } from "../../released/versions.ts";

it("each excuse for 0.11.0 or a later release says what a user would notice", () => {
  const recent = differing.filter(({ versions }) => versions.some((version) => includes(version, "0.11.0")));
  expect(recent.filter(({ noticed }) => noticed === undefined)).toEqual([]);
});

describe("the verdict", () => {
  const file = "test/processes/client.test.ts";
  const listed: Differing = { versions: ["0.2.0"], file, tests: ["a lock > ends"], wrong: "It never ended." };
  const result = (parts: Partial<Result>): Result => ({
    ...{ version: "0.2.0", file, name: "a lock > ends", state: "failed", errors: [] },
    ...parts,
  });
  const kindsOf = (...results: readonly Result[]): readonly string[] =>
    faultsIn(results, [listed], () => true).map((fault) => fault.split(" ", 1)[0] ?? "");

  it("accepts a listed test that fails or is skipped", () => {
    expect(kindsOf(result({}), result({ name: "other", state: "passed" }))).toEqual([]);
    expect(kindsOf(result({ state: "skipped" }))).toEqual([]);
  });

  it.each([{ name: "other" }, { version: "0.3.0" }, { file: "other.test.ts" }] as const)(
    "refuses a failure with %o",
    (parts) => expect(kindsOf(result({}), result(parts))).toEqual(["BROKEN"]),
  );

  it("refuses a file that has no tests, or skips all of them in a run with repeats", () => {
    const files = [`0.2.0/${file}`];
    const skipped = result({ state: "skipped" });
    expect(filesWithoutTests(files, [], true)).toHaveLength(1);
    expect(filesWithoutTests(files, [skipped], true)).toEqual([]);
    expect(filesWithoutTests(files, [skipped], false)).toHaveLength(1);
    expect(filesWithoutTests(files, [skipped, result({ state: "passed" })], false)).toEqual([]);
  });

  it("refuses a listed test that passes", () => {
    expect(kindsOf(result({ state: "passed" }))).toEqual(["PASSES"]);
  });

  it("refuses a listed test that does not exist, unless its file was not chosen", () => {
    expect(kindsOf()).toEqual(["MISSING"]);
    expect(faultsIn([], [listed], () => false)).toEqual([]);
  });
});

it("the selection follows the imports of a test and of its helpers", () => {
  const checkout = mkdtempSync(join(tmpdir(), "synod-selection-"));
  onTestFinished(() => rmSync(checkout, { recursive: true }));
  const library = 'import {\n  Synod,\n} from "../../src/client/index.ts";\n';
  const files = {
    "processes/helper.ts": library,
    "processes/browser.test.ts": `${library}import { chromium } from "playwright-core";`,
    "processes/cluster.test.ts": `${library}import { startCluster } from "../../src/launcher/cluster.ts";`,
    "processes/command.test.ts": 'spawn(join(root, "src/cli/main.ts"));',
    "processes/own-worker.test.ts": `${library}import { app } from "../../workers/gateway.ts";`,
    "processes/through-helper.test.ts": 'import "./helper.ts";',
    "processes/types.test.ts": 'import type { Job } from "../../src/client/index.ts";',
    "unit/client/private.test.ts": 'import { jsonOf } from "../../../src/client/json.ts";',
  };
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(checkout, "test", path)), { recursive: true });
    writeFileSync(join(checkout, "test", path), text);
  }
  const promised = testFilesOf(checkout).filter(({ leftOut }) => leftOut === null);
  expect(promised.map(({ path }) => path)).toEqual([
    "test/processes/cluster.test.ts",
    "test/processes/command.test.ts",
    "test/processes/through-helper.test.ts",
  ]);
});

describe("a file that is left out", () => {
  const client = { path: "client.test.ts", leftOut: null };
  const bench = { path: "bench.test.ts", leftOut: "builds a Worker" };
  const releases = [
    { version: "0.1.0", files: [client, bench] },
    { version: "0.2.0", files: [client, bench, { path: "manual.test.ts", leftOut: null }] },
    { version: "0.3.0", files: [client, bench, { path: "manual.test.ts", leftOut: "drives a browser" }] },
  ];
  const faultsOf = (...only: readonly string[]): readonly string[] => emptyChoices(only, releases, ["0.3.0/backups"]);

  it("is reported if it took part in the version before", () => {
    expect(droppedFiles(releases)).toEqual(["0.3.0/manual.test.ts no longer takes part, because it drives a browser"]);
  });

  it("is reported if a text chooses nothing else in its release", () => {
    expect(faultsOf("client", "manual")).toEqual([
      "--only manual cannot run 0.3.0/manual.test.ts, because it drives a browser",
    ]);
  });

  it("is accepted if the text also chooses a test of its release", () => {
    expect(faultsOf("", "0.3.0", "0.2.0/manual", "backups")).toEqual([]);
  });

  it("differs from a text that matches nothing, which is reported beside any other text", () => {
    expect(faultsOf("client", "0.2.0/backups")).toEqual(["--only 0.2.0/backups chooses nothing (see --list)"]);
  });
});

describe("a test of a release", () => {
  const release = 'const sizes = [1, 2]; it("é", () => one(1000)); test.each(sizes)("b", (size) => two(size));';
  const stagedFor = (later: string): string =>
    withRepeatsSkipped(release, new Set(testsIn(later).map(({ code }) => code)));

  it("is skipped if a later one differs only in its title, comments and layout", () => {
    expect(stagedFor('it("c", () => /* why */\n one(1_000));')).toBe(release.replace("it(", "it.skip("));
  });

  it("runs if its later code differs, or is skipped", () => {
    expect(stagedFor('it("é", () => one(1001));')).toBe(release);
    expect(stagedFor(release.replace("it(", "it.skip("))).toBe(release.replace("test.", "test.skip."));
  });

  it("runs if a later group or loop around it differs", () => {
    expect(stagedFor(`describe.skip("all", () => { ${release} });`)).toBe(release);
    expect(stagedFor(`for (const one of []) { ${release} }`)).toBe(release);
  });

  it("is not confused with a call of the test kit", () => {
    expect(testsIn("await test.advance(1, {});")).toEqual([]);
  });

  it("runs if its later table of cases differs", () => {
    expect(stagedFor(release.replace("[1, 2]", "[1]"))).toBe(release.replace("it(", "it.skip("));
  });
});
