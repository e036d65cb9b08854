/**
 * `npm run suite -- time`: the scenarios with limit and result, and the mutants.
 * `--seeds N` runs each scenario with N seeds and shows the worst of each figure; `--only TEXT` runs the scenarios whose name
 * begins with it, and nothing else; `--faults` shows only what went wrong.
 */
import { parseArgs } from "node:util";
import { checksThatCatch } from "./run-mutant.ts";
import { runScenario } from "./run.ts";
import type { Result, Fault, Scenario } from "./scenario.ts";
import { scenarios } from "./scenarios.ts";
import { mutants } from "./mutants.ts";

const { values } = parseArgs({
  options: {
    seeds: { type: "string", default: "5" },
    only: { type: "string" },
    faults: { type: "boolean", default: false },
  },
});
const seeds = Number(values.seeds);
if (!Number.isSafeInteger(seeds) || seeds < 1) throw new Error("--seeds must be a whole number above 0");

const say = (text: string): void => {
  process.stdout.write(`${text}\n`);
};

const digits = (value: number): string =>
  Number.isFinite(value) ? (value >= 100 ? value.toFixed(0) : value.toPrecision(2)) : "-";

interface Line {
  readonly scenario: Scenario;
  readonly results: readonly Result[];
}

const worst = (results: readonly Result[], of: (result: Result) => number): number => Math.max(...results.map(of));

function row({ scenario, results }: Line): readonly string[] {
  const { limits, name, why } = scenario;
  const figures =
    limits === null
      ? ["-", "-", "-"]
      : [
          `${worst(results, ({ syncS }) => syncS)} / ${limits.syncS}`,
          `${digits(worst(results, ({ maxMs }) => maxMs))} / ${limits.maxMs}`,
          `${digits(worst(results, ({ rmsMs }) => rmsMs))} / ${limits.rmsMs}`,
        ];
  const frequency = limits === null ? "-" : digits(worst(results, ({ frequencyPpm }) => frequencyPpm));
  const radius = digits(worst(results, ({ meanRadiusMs }) => meanRadiusMs));
  const outside = results.reduce((sum, { violations }) => sum + violations, 0);
  const backwards = results.reduce((sum, { backwards }) => sum + backwards, 0);
  const verdict = results.every(({ faults }) => faults.length === 0) ? "holds" : "BROKEN";
  return [name, ...figures, frequency, radius, String(outside), String(backwards), verdict, why];
}

function table(head: readonly string[], rows: readonly (readonly string[])[]): void {
  say(`| ${head.join(" | ")} |`);
  say(`|${head.map(() => "---").join("|")}|`);
  for (const cells of rows) say(`| ${cells.join(" | ")} |`);
}

function runScenarios(): readonly Fault[] {
  const chosen = scenarios.filter(({ name }) => name.startsWith(values.only ?? ""));
  if (chosen.length === 0) throw new Error(`no scenario's name begins with ${JSON.stringify(values.only)}`);
  const lines = chosen.map((scenario) => {
    const count = values.faults ? 1 : seeds;
    const results = Array.from({ length: count }, (_, seed) => runScenario({ ...scenario, seed: seed + 1 }));
    return { scenario, results };
  });
  if (!values.faults) {
    const limits = ["synchronised after, s / limit", "max error, ms / limit", "rms, ms / limit"];
    const rest = [
      "frequency, ppm rms",
      "mean half-width, ms",
      "truth outside, s",
      "backwards",
      "verdict",
      "limit from",
    ];
    table(["scenario", ...limits, ...rest], lines.map(row));
  }
  return lines.flatMap(({ scenario: { name }, results }) =>
    results.flatMap(({ faults }) => faults.map(({ check, detail }) => ({ check, detail: `${name}: ${detail}` }))),
  );
}

async function showMutants(): Promise<readonly Fault[]> {
  say("\nMutants:\n");
  const rows: (readonly string[])[] = [];
  const faults: Fault[] = [];
  for (const mutant of mutants) {
    const caught = await checksThatCatch(mutant);
    rows.push([mutant.name, mutant.wrong, mutant.scenario, caught.join(", ") || "NOTHING"]);
    if (!caught.includes(mutant.check)) faults.push({ check: mutant.check, detail: `does not catch ${mutant.name}` });
  }
  table(["mutant", "its mistake", "scenario", "caught by"], rows);
  return faults;
}

const faults: Fault[] = [...runScenarios()];
if (values.only === undefined && !values.faults) faults.push(...(await showMutants()));
for (const { check, detail } of faults) say(`fault: ${check}: ${detail}`);
process.exitCode = faults.length > 0 ? 1 : 0;
