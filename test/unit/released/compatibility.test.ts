/** The choice of a release's tests, and the verdict on their results. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { isRepeatedIn, testFilesOf } from "../../compatibility/selection.ts";
import { faultsIn, type Differing, type Result } from "../../compatibility/verdict.ts";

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
  expect(promised.map(({ path, startsCluster }) => [path, startsCluster])).toEqual([
    ["test/processes/cluster.test.ts", true],
    ["test/processes/command.test.ts", false],
    ["test/processes/through-helper.test.ts", false],
  ]);
});

it.each([
  ["src/index.ts", true],
  ["examples/leader.ts", true],
  ["test/a.test.ts", false],
  ["test/helper.ts", false],
  ["docs/keys.md", false],
])("after a change of %s, the next version repeats a test: %s", (changed, isRepeated) => {
  const directory = mkdtempSync(join(tmpdir(), "synod-selection-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const [release, next] = [join(directory, "release"), join(directory, "next")];
  const files = {
    [changed]: "",
    "test/a.test.ts": 'import "./helper.ts";',
    "test/helper.ts": 'import "../src/index.ts";\nread("docs/keys.md");',
  };
  for (const [path, text] of Object.entries(files)) {
    for (const root of [release, next]) {
      mkdirSync(dirname(join(root, path)), { recursive: true });
      writeFileSync(join(root, path), text);
    }
  }
  writeFileSync(join(next, changed), "changed");
  expect(isRepeatedIn(next, release, "test/a.test.ts", false)).toBe(isRepeated);
});

it.each([
  ["// A comment.\none();\nadded();\n  two();", true],
  ["one();", false],
  ["two();\none();", false],
  ["one();\ntwo(2);", false],
  ['one();\ntwo();\nimport "playwright-core";', false],
])("the next release repeats a test with %j: %s", (text, isRepeated) => {
  const directory = mkdtempSync(join(tmpdir(), "synod-selection-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  for (const [root, code] of Object.entries({ release: "one();\ntwo();", next: text })) {
    mkdirSync(join(directory, root, "test"), { recursive: true });
    writeFileSync(join(directory, root, "test/a.test.ts"), `import "../src/client/index.ts";\n${code}`);
  }
  const isFound = (mayAdd: boolean) =>
    isRepeatedIn(join(directory, "next"), join(directory, "release"), "test/a.test.ts", mayAdd);
  expect([isFound(true), isFound(false)]).toEqual([isRepeated, false]);
});
