/**
 * `npm run mutants`: runs every mutant, and prints which check caught it. Fails if a mutant survives or causes an unexpected
 * failure. `--only NAME...` runs some mutants or areas. `--seeds N` and `--seconds N` limit the search for each mutant.
 * `--count` tries all the seeds, and prints how many catch each simulated mutant. `--list` only describes the mutants.
 */
import { availableParallelism } from "node:os";
import { parseArgs } from "node:util";
import { buildApiDocument } from "../../../src/launcher/api-document.ts";
import { catalogue } from "./catalogue/all.ts";
import { countCatches, isSimulation, judgeAll, type Budget } from "./judge.ts";
import { judgeModels } from "./models.ts";
import { head, modelRowOf, rowOf } from "./table.ts";
import type { Mutant } from "./mutant.ts";

interface Plan {
  /** Names of mutants and areas. Empty for all. */
  readonly only: readonly string[];
  readonly count: boolean;
  readonly seeds: number;
  readonly seconds: number;
  readonly list: boolean;
}

function planOf(args: readonly string[]): Plan {
  const { values, positionals } = parseArgs({
    args: [...args],
    allowPositionals: true,
    options: {
      only: { type: "string", multiple: true, default: [] },
      count: { type: "boolean", default: false },
      // If half of all seeds catch a mutant, it survives 30 seeds once in a billion changes of the traces.
      seeds: { type: "string", default: "30" },
      seconds: { type: "string", default: "300" },
      list: { type: "boolean", default: false },
    },
  });
  return {
    only: [...values.only, ...positionals],
    count: values.count,
    seeds: whole(values.seeds, "seeds"),
    seconds: whole(values.seconds, "seconds"),
    list: values.list,
  };
}

function whole(text: string, name: string): number {
  if (!/^[1-9]\d{0,5}$/.test(text)) throw new Error(`--${name} must be a whole number from 1`);
  return Number(text);
}

const say = (text: string): void => {
  process.stdout.write(`${text}\n`);
};

const commandFor = (mutants: readonly Mutant[]): string =>
  `npm run mutants -- --only ${mutants.map(({ name }) => name).join(" ")}`;

function mutantsOf({ only }: Plan): readonly Mutant[] {
  const unknown = only.find((one) => !catalogue.some(({ name, area }) => name === one || area === one));
  if (unknown !== undefined) throw new Error(`no mutant and no area is called ${unknown}`);
  return catalogue.filter(({ name, area }) => only.length === 0 || only.includes(name) || only.includes(area));
}

/** @returns the exit code, which is 0 if most seeds catch each simulated mutant. */
async function printCatches(mutants: readonly Mutant[], budget: Budget): Promise<number> {
  let code = 0;
  for (const mutant of mutants) {
    if (!isSimulation(mutant.check)) continue;
    const catches = await countCatches(mutant, mutant.check, budget);
    say(`${catches} of ${budget.seeds} seeds catch ${mutant.name}`);
    if (2 * catches <= budget.seeds) code = 1;
  }
  return code;
}

async function main(plan: Plan): Promise<number> {
  const began = performance.now();
  const mutants = mutantsOf(plan);
  if (plan.list) {
    for (const { name, rule, wrong, file } of mutants) say(`${rule.padEnd(3)} ${name} (${file})\n    ${wrong}`);
    return 0;
  }
  const isComplete = plan.only.length === 0;
  const budget = { seeds: plan.seeds, timeoutMs: plan.seconds * 1_000 };
  // `test/sim/property/leaks.test.ts` imports the document.
  await buildApiDocument();
  if (plan.count) return printCatches(mutants, budget);
  say(head());
  const judged = await judgeAll(mutants, budget, availableParallelism(), (one) => say(rowOf(one)));
  const failed = judged.filter(({ type }) => type !== "caught").map(({ mutant }) => mutant);
  const uncaught = failed.map(({ name }) => name);
  let models = 0;
  for (const one of isComplete ? judgeModels() : []) {
    models += 1;
    if (one.caughtBy === null) uncaught.push(one.name);
    say(modelRowOf(one));
  }
  const time = `${((performance.now() - began) / 1000).toFixed(0)} s`;
  const verdict = uncaught.length === 0 ? "all caught" : `NOT CAUGHT: ${uncaught.join(", ")}`;
  say(`\n${judged.length} mutants of the source and ${models} of the models in ${time}: ${verdict}`);
  if (failed.length > 0) say(`to run them again: ${commandFor(failed)}`);
  return uncaught.length === 0 ? 0 : 1;
}

try {
  process.exitCode = await main(planOf(process.argv.slice(2)));
} catch (error) {
  process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
  process.exitCode = 2;
}
