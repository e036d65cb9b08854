/** Runs the scripts of `.ci` with stand-ins for the programs that they call, and lets each step fail in turn. */
import { spawnSync } from "node:child_process";
import * as fc from "fast-check";
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join, resolve } from "node:path";
import { afterAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { hasProgram } from "../../support/missing.ts";
import { firstSeed } from "../../support/seed.ts";
import { quickHalves } from "../../support/selection.ts";
import { detailsOf } from "../../support/properties.ts";

const root = resolve(import.meta.dirname, "../../..");
const directory = mkdtempSync(join(tmpdir(), "synod-ci-"));
const log = join(directory, "calls");
afterAll(() => rmSync(directory, { recursive: true }));

/** Notes the call, and fails if it is the call that `FAILING` names. */
const recording = `call="\${0##*/} $* (CI=$CI, seed=$SYNOD_SEED)"
echo "$call" >> "$LOG"
if [ "$call" = "$FAILING" ]; then exit "$CODE"; fi`;

const standIns = {
  npm: recording,
  micromamba: recording,
  "dpkg-query": 'echo "${PACKAGES:-installed}"',
  id: 'echo "${USER_ID:-0}"',
  "apt-get": "exit 100",
};
for (const [name, code] of Object.entries(standIns)) {
  writeFileSync(join(directory, name), `#!/bin/sh\n${code}\n`, { mode: 0o755 });
}

function run(script: string, args: readonly string[] = [], variables: Readonly<Record<string, string>> = {}) {
  writeFileSync(log, "");
  const env = { PATH: [directory, process.env["PATH"]].join(delimiter), LOG: log, SYNOD_SEED: "7", ...variables };
  const { status, stdout, stderr } = spawnSync("bash", [script, ...args], { cwd: root, env, encoding: "utf8" });
  return { status, printed: stdout + stderr, calls: readFileSync(log, "utf8").split("\n").slice(0, -1) };
}

describe.each([".ci/run", ".ci/full", ".ci/search"])("%s", (script) => {
  const steps = run(script, ["--list"]).printed.trim().split("\n");

  it("passes if all steps pass, and prints the time of each", () => {
    const { status, printed } = run(script);
    expect(status).toBe(0);
    expect(printed.match(/^\S+(?= +passed in +\d+ s$)/gm)).toEqual(steps);
  });

  // Exit code 3 means that git lacks a release.
  it.each(steps.filter((step) => step !== "clients"))("fails if the step %s fails", (step) => {
    const { calls } = run(script, [step]);
    expect(calls).toEqual([expect.stringContaining("CI=true")]);
    for (const code of ["1", "3"]) {
      const { status, printed } = run(script, [], { FAILING: calls.join(), CODE: code });
      expect(status).toBe(1);
      expect(printed).toContain(`${script} ${step}\n`);
    }
  });

  it.runIf(steps.includes("clients")).each(["0", "1000"])("fails if the user %s cannot install the clients", (user) => {
    const { status, printed } = run(script, [], { PACKAGES: "config-files", USER_ID: user });
    expect(status).toBe(1);
    expect(printed).toContain(`${script} clients\n`);
  });

  it("refuses an unknown step before it runs any", () => {
    expect(run(script, ["install", "upgrade"])).toMatchObject({ status: 2, calls: [] });
  });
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

it("the nightly workflow runs the full checks", () => {
  const workflow = readFileSync(join(root, ".github/workflows/full.yml"), "utf8");
  const commands = workflow.match(/(?<=- run: ).*/g);
  expect(commands).toContain(".ci/full");
});

it("the full checks ignore a developer's seed", () => {
  const { calls } = run(".ci/full", [], { SYNOD_SEED: "7" });
  expect(calls.filter((call) => !call.endsWith("seed=)"))).toEqual([]);
});

it("the search draws a fresh seed", () => {
  const callsOfRun = (): readonly string[] => run(".ci/search", ["seeds"], { SYNOD_SEED: "" }).calls;
  expect(callsOfRun()).not.toEqual(callsOfRun());
});

it("a property without a seed gets the common one", async () => {
  expect((await detailsOf(fc.property(fc.nat(), () => true))).seed).toBe(firstSeed);
});

it("`.ci/run` runs each ordinary test file, and `.ci/full` each slow one", () => {
  const files = globSync("test/**/*.test.ts", { cwd: root, exclude: ["test/package/{platforms,recipes}"] });
  const foldersOf = (calls: readonly string[]): readonly string[] => calls.join(" ").match(/test\/\w+\/(?= )/g) ?? [];
  const ordinary = [...quickHalves.flat(), ...foldersOf(run(".ci/run").calls)];
  const slow = foldersOf(run(".ci/full").calls.filter((call) => call.includes(" --slow ")));

  const isRun = (file: string): boolean =>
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
