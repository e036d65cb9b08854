/**
 * Decides whether the figures of one scenario have become worse.
 *
 * Three seeds of the same code lie above three others once in 20 times, and there are hundreds of figures. So the first
 * seeds only raise a suspicion. The scenario then gets more seeds, until the suspicion is gone or chance is ruled out.
 * A loss whose seeds never overlap is clear after ten seeds. A loss with some overlap can become clear after twenty.
 */
import { chanceOfRise, mean, overlap } from "./statistics.ts";

/** By their names. Each is at least 0, and lower is better. */
export type Figures = Readonly<Record<string, number>>;

/** @param round counts from 0, and selects the seed. */
export type Measure = (scenario: string, round: number) => Promise<Figures>;

/** A loss that was accepted in return for a gain. */
export interface Trade {
  /** The release that had the better figure. */
  readonly release: string;
  readonly scenario: string;
  readonly figure: string;
  /** The highest mean that the reason covers. */
  readonly atMost: number;
  readonly reason: string;
}

/** The values of one figure, one for each seed. */
export interface Samples {
  readonly before: readonly number[];
  readonly after: readonly number[];
}

/** `noise` is a change that chance explains easily. Only a `suspected` loss gets more seeds, so `better` is not proven. */
export type Verdict = "same" | "better" | "noise" | "suspected" | "loss" | "accepted";

export interface ComparedFigure extends Samples {
  readonly scenario: string;
  readonly name: string;
  readonly verdict: Verdict;
  readonly trade: Trade | undefined;
}

export interface Comparison {
  readonly scenario: string;
  readonly figures: readonly ComparedFigure[];
  /** Why the scenario could not be compared. */
  readonly error: string | null;
}

/** Smaller changes of a mean are not reported. */
const leastChange = 0.2;
/** The chance that three seeds lie above three others. */
const suspectedChance = 1 / 20;
/** With 500 figures, unchanged code then fails less than one run in 100. Ten seeds without overlap have half this chance. */
const clearChance = 1 / 100_000;
/** A failure that the release never had is clear in this many seeds. Chance gives 8 of 20 once in 600 times at most. */
const clearNewSeeds = 8;
/** The numbers of seeds at which a suspected loss is judged again. */
const furtherRounds = [3, 6, 10, 20];

/** The change of the mean, as a share of the earlier one. Any rise from 0 is infinite. */
export function changeOf({ before, after }: Samples): number {
  const difference = mean(after) - mean(before);
  return difference === 0 ? 0 : difference / mean(before);
}

function verdictOf(samples: Samples, trade: Trade | undefined): Verdict {
  const { before, after } = samples;
  const change = changeOf(samples);
  if (Math.abs(change) < leastChange) return "same";
  if (change < 0) return overlap(before, after) ? "noise" : "better";
  if (trade !== undefined && mean(after) <= trade.atMost) return "accepted";

  const chance = chanceOfRise(before, after);
  const newSeeds = change === Infinity ? after.filter((value) => value > 0).length : 0;
  if (chance <= clearChance || newSeeds >= clearNewSeeds) return "loss";

  // A mean that has doubled, or has risen from 0, deserves more seeds, even if only one seed has caused that.
  const hasDoubled = change >= 1;
  return hasDoubled || chance <= suspectedChance || !overlap(before, after) ? "suspected" : "noise";
}

/** @throws {Error} unless every run has a valid value of the figure. */
function valuesOf(name: string, runs: readonly Figures[], side: string): readonly number[] {
  return runs.map(({ [name]: value }) => {
    if (value !== undefined && Number.isFinite(value) && value >= 0) return value;
    throw new Error(`"${name}" is ${value === undefined ? "missing" : value} in a run of ${side}`);
  });
}

function compareFigures(
  scenario: string,
  runs: Readonly<Record<keyof Samples, readonly Figures[]>>,
  trades: readonly Trade[],
): readonly ComparedFigure[] {
  const measured = [...runs.before, ...runs.after].flatMap((figures) => Object.keys(figures));
  if (measured.length === 0) throw new Error("it has no figure");

  // A trade for a figure that does not exist is reported as a missing figure.
  const names = new Set([...measured, ...trades.map(({ figure }) => figure)]);
  return [...names].map((name) => {
    const before = valuesOf(name, runs.before, "the release");
    const after = valuesOf(name, runs.after, "the working tree");
    const trade = trades.find(({ figure }) => figure === name);
    return { scenario, name, before, after, trade, verdict: verdictOf({ before, after }, trade) };
  });
}

/** @param rounds the seeds that run in any case. */
export async function compareScenario(
  scenario: string,
  measure: Readonly<Record<keyof Samples, Measure>>,
  rounds: number,
  trades: readonly Trade[],
): Promise<Comparison> {
  const ownTrades = trades.filter((trade) => trade.scenario === scenario);
  const before: Figures[] = [];
  const after: Figures[] = [];
  let figures: readonly ComparedFigure[] = [];
  try {
    for (const wanted of [rounds, ...furtherRounds.filter((further) => further > rounds)]) {
      for (let round = before.length; round < wanted; round += 1) {
        before.push(await measure.before(scenario, round));
        after.push(await measure.after(scenario, round));
      }

      figures = compareFigures(scenario, { before, after }, ownTrades);
      if (!needsMoreSeeds(figures)) break;
    }
    return { scenario, figures, error: null };
  } catch (error) {
    return { scenario, figures: [], error: error instanceof Error ? error.message : String(error) };
  }
}

/** One clear loss fails the scenario, so its other figures need no proof. */
function needsMoreSeeds(figures: readonly ComparedFigure[]): boolean {
  const verdicts = figures.map(({ verdict }) => verdict);
  return verdicts.includes("suspected") && !verdicts.includes("loss");
}
