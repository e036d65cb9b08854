/** How the scorecard judges figures. The scenarios here are lists of numbers. */
import { describe, expect, it } from "vitest";
import { acceptedTrades } from "../../../bench/scorecard/accepted.ts";
import { compareScenario, type Comparison, type Figures, type Trade } from "../../../bench/scorecard/comparison.ts";
import { differencesTable, problemsOf, problemsOfTrades } from "../../../bench/scorecard/report.ts";
import { chanceOfRise } from "../../../bench/scorecard/statistics.ts";
import { seededRandom } from "../../../src/support/random.ts";
import { released } from "../../releases/recorded/versions.ts";

type FiguresOf = (round: number) => Figures;

async function compare(
  before: FiguresOf,
  after: FiguresOf,
  trades: readonly Trade[] = [],
  rounds = 3,
): Promise<Comparison> {
  const measure = {
    before: async (_: string, round: number) => before(round),
    after: async (_: string, round: number) => after(round),
  };
  return compareScenario("busy", measure, rounds, trades);
}

/** The figure `ms` takes these values in turn. */
function cycle(...values: readonly number[]): FiguresOf {
  return (round) => ({ ms: values[round % values.length] ?? Number.NaN });
}

function summaryOf({ figures: [figure] }: Comparison): string {
  return `${figure?.verdict} after ${figure?.after.length} seeds`;
}

const trade: Trade = { release: "0.11.0", scenario: "busy", figure: "ms", atMost: 150, reason: "It saves a call." };

describe("the chance of a rise", () => {
  it.each([
    { before: [1, 2, 3], after: [4, 5, 6], chance: 1 / 20 },
    { before: [1, 2, 4], after: [3, 5, 6], chance: 2 / 20 },
    { before: [4, 5, 6], after: [1, 2, 3], chance: 1 },
    { before: [0, 0, 0], after: [1, 1, 1], chance: 1 / 20 },
    { before: [0, 0, 0], after: [0, 0, 1], chance: 1 / 2 },
    { before: [7, 7, 7], after: [7, 7, 7], chance: 1 },
  ])("from $before to $after is $chance", ({ before, after, chance }) => {
    expect(chanceOfRise(before, after)).toBeCloseTo(chance, 10);
  });
});

describe("a figure", () => {
  it.each([
    { why: "rises by 19 %", before: [100], after: [119], summary: "same after 3 seeds" },
    { why: "stays 0", before: [0], after: [0], summary: "same after 3 seeds" },
    { why: "falls by 20 %", before: [100], after: [80], summary: "better after 3 seeds" },
    { why: "falls within its range", before: [100, 300, 300], after: [100, 100, 300], summary: "noise after 3 seeds" },
    { why: "rises by 20 %", before: [100], after: [120], summary: "loss after 10 seeds" },
    { why: "rises within its range", before: [100, 100, 300], after: [90, 300, 300], summary: "noise after 3 seeds" },
    {
      why: "is higher only at first",
      before: [1, 1, 1, 2, 2, 2],
      after: [2, 2, 2, 1, 1, 1],
      summary: "same after 6 seeds",
    },
    {
      why: "doubles, but for one seed",
      before: [10, 11],
      after: [20, 21, 22, 23, 24, 25, 26, 27, 28, 5],
      summary: "loss after 20 seeds",
    },
    { why: "rises from 0 to 1", before: [0], after: [1], summary: "loss after 10 seeds" },
    { why: "rises from 0 in most seeds", before: [0], after: [0, 1, 1], summary: "loss after 20 seeds" },
    { why: "rises from 0 in 2 of 5 seeds", before: [0], after: [0, 0, 1, 0, 1], summary: "loss after 20 seeds" },
    { why: "is five times as high in most seeds", before: [1], after: [1, 5, 5, 5, 5], summary: "loss after 20 seeds" },
    { why: "rises from 0 in few seeds", before: [0], after: [0, 0, 1, 0, 0], summary: "suspected after 20 seeds" },
  ])("that $why: $summary", async ({ before, after, summary }) => {
    const comparison = await compare(cycle(...before), cycle(...after));
    expect(summaryOf(comparison)).toBe(summary);
    expect(problemsOf(comparison)).toHaveLength(summary.startsWith("loss") ? 1 : 0);
  });

  it("becomes a loss although the run began with one seed", async () => {
    expect(summaryOf(await compare(cycle(100), cycle(200), [], 1))).toBe("loss after 10 seeds");
  });
});

it("500 noisy figures of the same code raise suspicions, but show no loss", async () => {
  const random = seededRandom(1);
  const noisy: FiguresOf = () => ({ ms: 100 * random.next() });
  const comparisons: Comparison[] = [];
  for (let figure = 0; figure < 500; figure += 1) comparisons.push(await compare(noisy, noisy));

  const repeated = comparisons.flatMap(({ figures }) => figures).filter(({ after }) => after.length > 3);
  expect(repeated.length).toBeGreaterThan(10);
  expect(comparisons.flatMap(problemsOf)).toEqual([]);
});

describe("a scenario fails the run", () => {
  const throwing: FiguresOf = () => {
    throw new Error("no response");
  };

  it.each<{ why: string; before: FiguresOf; after: FiguresOf; error: string }>([
    { why: "it throws", before: cycle(1), after: throwing, error: "no response" },
    { why: "it has no figure", before: () => ({}), after: () => ({}), error: "it has no figure" },
    {
      why: "a figure is gone",
      before: cycle(1),
      after: () => ({}),
      error: '"ms" is missing in a run of the working tree',
    },
    { why: "a figure is new", before: () => ({}), after: cycle(1), error: '"ms" is missing in a run of the release' },
    {
      why: "one seed gives NaN",
      before: cycle(1),
      after: cycle(1, Number.NaN),
      error: '"ms" is NaN in a run of the working tree',
    },
    {
      why: "both are infinite",
      before: cycle(Infinity),
      after: cycle(Infinity),
      error: '"ms" is Infinity in a run of the release',
    },
  ])("if $why", async ({ before, after, error }) => {
    expect(problemsOf(await compare(before, after))).toEqual([`"busy" cannot be compared: ${error}`]);
  });
});

describe("an accepted trade", () => {
  it("covers a loss up to its bound", async () => {
    expect(summaryOf(await compare(cycle(100), cycle(150), [trade]))).toBe("accepted after 3 seeds");
    expect(summaryOf(await compare(cycle(100), cycle(151), [trade]))).toBe("loss after 10 seeds");
  });

  it("covers no other scenario", async () => {
    const comparison = await compare(cycle(100), cycle(150), [{ ...trade, scenario: "quiet" }]);
    expect(summaryOf(comparison)).toBe("loss after 10 seeds");
  });

  it("must name a scenario, a figure and a reason", async () => {
    expect(problemsOfTrades([trade], "0.11.0", ["busy"])).toEqual([]);
    expect(problemsOfTrades([trade], "0.11.0", ["quiet"])).toEqual([expect.stringContaining("names no scenario")]);
    expect(problemsOfTrades([{ ...trade, reason: "" }], "0.11.0", ["busy"])).toEqual([
      expect.stringContaining("no reason"),
    ]);

    const comparison = await compare(cycle(1), cycle(1), [{ ...trade, figure: "rows" }]);
    expect(problemsOf(comparison)).toEqual([expect.stringContaining('"rows" is missing')]);
  });

  it("must be deleted after a release", () => {
    expect(problemsOfTrades([trade], "0.12.0", ["busy"])).toEqual([expect.stringContaining("Delete it")]);
    expect(acceptedTrades.filter(({ release }) => release !== released.at(-1))).toEqual([]);
  });
});

it("the table has the figures that differ, the worst first, and a star where the seeds do not overlap", async () => {
  const { figures } = await compare(
    (round) => ({ calls: 10, rows: 4, ms: 100 + 100 * round, failures: 0 }),
    (round) => ({ calls: 5, rows: 4, ms: 100 + 200 * round, failures: 2 }),
    [{ ...trade, figure: "failures" }],
  );
  expect(differencesTable(figures, "0.11.0").slice(1)).toEqual([
    ["busy", "failures", "0", "2", "from 0 *", "3", "accepted: It saves a call."],
    ["busy", "ms", "200 (100 to 300)", "300 (100 to 500)", "+50 %", "3", "noise"],
    ["busy", "calls", "10", "5", "-50 % *", "3", "better"],
  ]);
});
