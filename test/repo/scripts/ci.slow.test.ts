/** Lets each step of the scripts in `.ci` fail in turn. `ci.test.ts` has the quick checks. */
import * as fc from "fast-check";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { firstSeed } from "../../support/seed.ts";
import { detailsOf } from "../../support/properties.ts";
import { root, useStandIns } from "./ci-stand-ins.ts";

const run = useStandIns();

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
