/** The gate must not pass if it leaves out a test file, or if a step fails. */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { hasProgram } from "../../support/missing.ts";
import { quickHalves } from "../../support/selection.ts";
import { root, useStandIns } from "./ci-stand-ins.ts";

const run = useStandIns();

it.each(["processes", "simulations"])("the gate fails if the step %s fails beside other steps", (step) => {
  const { status, printed } = run(".ci/run", [], { FAILING: run(".ci/run", [step]).calls.join(), CODE: "1" });
  expect([status, printed]).toEqual([1, expect.stringContaining(`.ci/run ${step}\n`)]);
});

it("the gate checks the code and runs `npm test` first, whatever the developer's variables are", () => {
  expect(run(".ci/run", [], { SYNOD_SEED: "7" }).calls.slice(1, 3)).toEqual([
    "npm run check:code (CI=true, seed=)",
    "npm test (CI=true, seed=)",
  ]);
});

it("the gate starts no step after `npm test` has failed", () => {
  const FAILING = "npm test (CI=true, seed=)";
  expect(run(".ci/run", [], { FAILING, CODE: "1" }).calls.at(-1)).toBe(FAILING);
});

it("GitHub's jobs run each step of the gate once", () => {
  const workflow = readFileSync(join(root, ".github/workflows/ci.yml"), "utf8");
  const inEachJob = /run: \.ci\/run (.*) \$\{\{ matrix\.steps/.exec(workflow)?.[1];
  const jobs = workflow.match(/(?<=^ {10}- ).*/gm) ?? [];

  const steps = [inEachJob, ...jobs].join(" ").split(" ");
  expect(steps.toSorted()).toEqual(run(".ci/run", ["--list"]).printed.trim().split("\n").toSorted());
});

it("`.ci/run` runs each ordinary test file, and `.ci/full` each slow one", () => {
  const files = globSync("test/**/*.test.ts", { cwd: root, exclude: ["test/package/{platforms,recipes}"] });
  const foldersOf = (calls: readonly string[]): readonly string[] => calls.join(" ").match(/test\/\w+\/(?= )/g) ?? [];
  const ordinary = [...quickHalves.flat(), ...foldersOf(run(".ci/run").calls)];
  const slow = foldersOf(run(".ci/full").calls.filter((call) => call.includes(" --slow ")));

  // Vitest looks into no folder below `test/package`.
  const isRun = (file: string): boolean =>
    !/^test\/package\/.*\//.test(file) &&
    (file.endsWith(".slow.test.ts") ? slow : ordinary).some((folder) => file.startsWith(folder));
  expect(files.length).toBeGreaterThan(500);
  expect(
    files.filter((file) => !isRun(file)),
    "move these files, or add their folder to a step",
  ).toEqual([]);
});

it("a missing program skips a developer's test, and fails in CI", () => {
  const warn = vi.spyOn(console, "warn").mockReturnValue();
  onTestFinished(() => {
    warn.mockRestore();
    vi.unstubAllEnvs();
  });
  vi.stubEnv("CI", "");
  expect(hasProgram("synod-no-such-program")).toBe(false);
  vi.stubEnv("CI", "true");
  expect(hasProgram("sh")).toBe(true);
  expect(() => hasProgram("synod-no-such-program")).toThrow("may not be skipped");
});
