/**
 * `npm run test:upgrade`: upgrades and rolls back clusters of real processes under load. The releases are built from the
 * git history. `--list` prints the scenarios, and `--steps` prints each step. `--only TEXT`, also repeated, runs the
 * scenarios whose name contains the text. `--gate` runs those of `.ci/run`, and `--rest` those of `.ci/full`.
 * Exit code 0: all passed. 1: one failed. 2: a wrong flag, or a build failed.
 * 3: git does not have the releases, as in a shallow clone.
 */
import "../../support/runtime-warnings/fail-process.ts";
import { parseArgs } from "node:util";
import { MissingHistory } from "../recorded/checkout.ts";
import { keepTemporaryFilesInMemory } from "../../support/memory-directory.ts";
import { buildAll, type Builds } from "./builds.ts";
import { Operator, type Scenario } from "./operator.ts";
import { gateScenarios, restScenarios, scenarios } from "./scenarios.ts";

/** Scenarios spend much of their time waiting. */
const atOnce = 2;

async function passes(builds: Builds, scenario: Scenario, printsSteps: boolean): Promise<boolean> {
  const began = performance.now();
  const seconds = (): string => `${((performance.now() - began) / 1000).toFixed(1)} s`;
  const steps: string[] = [];
  const note = (step: string): void => {
    const line = `  ${scenario.name}, ${seconds()}: ${step}`;
    if (printsSteps) console.log(line);
    else steps.push(line);
  };
  try {
    const summary = await Operator.play(builds, scenario, note);
    console.log(`ok      ${scenario.name}: ${summary}, ${seconds()}`);
    return true;
  } catch (error) {
    const again = `Run it alone: npm run test:upgrade -- --only ${scenario.name}`;
    console.log([`FAILED  ${scenario.name}: ${String(error)}`, ...steps, again].join("\n"));
    return false;
  }
}

async function main(): Promise<number> {
  const flag = { type: "boolean", default: false } as const;
  const { values } = parseArgs({
    options: {
      only: { type: "string", multiple: true, default: [""] },
      list: flag,
      steps: flag,
      gate: flag,
      rest: flag,
    },
  });
  const parts = [...(values.gate ? gateScenarios : []), ...(values.rest ? restScenarios : [])];
  const offered = values.gate || values.rest ? parts : scenarios;
  const unmatched = values.only.find((text) => !offered.some(({ name }) => name.includes(text)));
  if (unmatched !== undefined) throw new RangeError(`no scenario has "${unmatched}" in its name (see --list)`);

  const left = offered.filter(({ name }) => values.only.some((text) => name.includes(text)));
  const chosen = left.length;
  if (values.list) {
    for (const { name } of left) console.log(name);
    return 0;
  }
  keepTemporaryFilesInMemory();
  const builds = await buildAll(new Set(left.map(({ from }) => from)));
  let passed = 0;
  const work = async (): Promise<void> => {
    for (let next = left.shift(); next !== undefined; next = left.shift()) {
      if (await passes(builds, next, values.steps)) passed += 1;
    }
  };
  await Promise.all(Array.from({ length: atOnce }, work));
  console.log(`${passed} of ${chosen} scenarios passed`);
  return passed === chosen ? 0 : 1;
}

process.exitCode = await main().catch((error: unknown) => {
  console.error(`No scenario ran. ${error instanceof Error ? error.message : String(error)}`);
  return error instanceof MissingHistory ? 3 : 2;
});
