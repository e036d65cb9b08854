/**
 * `npm run bench -- scorecard`: compares the working tree with the last release, on virtual time. It fails if a figure is
 * clearly worse, unless `scorecard/accepted.ts` gives the reason.
 *
 * Both sides run the scenarios and the simulator of the working tree. Only `src` and `workers` differ, so a change of the
 * simulator is never taken for a change of Synod. The limit of this design: the simulator imports internals of the
 * server, and must fit those of the release too. If it does not, the run fails, and `scorecard/sources.ts` has the
 * remedy. Computing takes no virtual time, so a change of processor time does not show here.
 */
import { CommandError, UsageError } from "../src/program/errors.ts";
import { checkoutOf, MissingHistory } from "../test/releases/recorded/checkout.ts";
import { lastRelease } from "../test/releases/recorded/versions.ts";
import { progress, runBenchmark, times, type Report, type Run } from "./run.ts";
import { acceptedTrades } from "./scorecard/accepted.ts";
import { compareScenario, type Comparison, type Measure } from "./scorecard/comparison.ts";
import { differencesTable, problemsOf, problemsOfTrades } from "./scorecard/report.ts";
import { startSide, type Side } from "./scorecard/side.ts";

/** `--unpaired` adds this to each seed of the working tree. */
const unpairedOffset = 1_000;

type Flag = "only" | "seed" | "unpaired" | "jobs";

/** Two processes that take turns, so they need one core. */
interface Pair {
  readonly release: Side;
  readonly tree: Side;
}

function chooseScenarios(names: readonly string[], only: string | undefined): readonly string[] {
  const texts = only?.split("|") ?? [""];
  const unknown = texts.find((text) => !names.some((name) => name.includes(text)));
  if (unknown !== undefined)
    throw new UsageError(`no scenario has "${unknown}" in its name. The scenarios are:\n${names.join("\n")}`);

  return names.filter((name) => texts.some((text) => name.includes(text)));
}

async function startPairs({ resources, integer }: Run<Flag>): Promise<readonly Pair[]> {
  const checkout = await checkoutOf(lastRelease).catch((error: unknown) => {
    throw error instanceof MissingHistory ? new CommandError(error.message) : error;
  });
  const startPair = async (): Promise<Pair> => ({
    release: await startSide(resources, lastRelease, checkout),
    tree: await startSide(resources, "the working tree", null),
  });
  return Promise.all(times(integer("jobs", 1), startPair));
}

async function measure(run: Run<Flag>): Promise<Report> {
  const firstSeed = run.integer("seed", 1);
  const offset = run.isSet("unpaired") ? unpairedOffset : 0;

  const pairs = await startPairs(run);
  const allNames = pairs[0]?.tree.scenarios ?? [];
  const waiting = [...chooseScenarios(allNames, run.text("only"))];
  const comparisons: Comparison[] = [];
  const work = async ({ release, tree }: Pair): Promise<void> => {
    for (let name = waiting.shift(); name !== undefined; name = waiting.shift()) {
      progress(name);
      const before: Measure = async (scenario, round) => release.run(scenario, firstSeed + round);
      const after: Measure = async (scenario, round) => tree.run(scenario, firstSeed + round + offset);
      comparisons.push(await compareScenario(name, { before, after }, run.rounds, acceptedTrades));
    }
  };
  await Promise.all(pairs.map(work));

  const problems = [...problemsOfTrades(acceptedTrades, lastRelease, allNames), ...comparisons.flatMap(problemsOf)];
  if (problems.length > 0) process.exitCode = 1;

  const figures = comparisons.flatMap((comparison) => comparison.figures);
  const passed = `None of ${figures.length} figures in ${comparisons.length} scenarios is clearly worse without a reason.`;
  const suspects = figures
    .filter(({ verdict }) => verdict === "suspected")
    .map(({ name, scenario }) => `"${name}" of "${scenario}" may be worse. Look at it with other seeds.`);
  const verdict = problems.length === 0 ? ["Passed", passed] : ["Failed", ...problems];
  const result = [...verdict, ...suspects];
  return { tables: { differences: differencesTable(figures, lastRelease), result: result.map((line) => [line]) } };
}

await runBenchmark({
  name: "scorecard",
  method: `The working tree and the last release run the same scenarios in the same simulator. Lower is better for every figure.
The table has the means that differ by 20 % or more, with their ranges. A star marks those whose seeds do not overlap.
A suspected loss gets up to 20 seeds. It is clear if chance explains it less than once in 100,000 times,
or if 8 seeds show a failure that the release has in none.`,
  rounds: 3,
  flags: {
    only: 'runs the scenarios with one of these texts in their name, such as "busy|new gateways"',
    seed: "the first seed (1)",
    unpaired: "gives the working tree other seeds than the release, to look for false alarms",
    jobs: "how many cores are used (1)",
  },
  switches: ["unpaired"],
  measure,
});
