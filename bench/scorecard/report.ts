/** The scorecard's table, and the sentences that say why a run has failed. */
import { whole, type Table } from "../run.ts";
import { changeOf, type ComparedFigure, type Comparison, type Trade } from "./comparison.ts";
import { mean, overlap } from "./statistics.ts";

const rounded = (value: number): string => (value >= 100 ? whole(value) : String(Number(value.toPrecision(3))));

function meanWithRange(values: readonly number[]): string {
  const least = rounded(Math.min(...values));
  const most = rounded(Math.max(...values));
  return least === most ? least : `${rounded(mean(values))} (${least} to ${most})`;
}

function changeInWords(figure: ComparedFigure): string {
  const change = changeOf(figure);
  const percent = change === Infinity ? "from 0" : `${change > 0 ? "+" : ""}${whole(100 * change)} %`;
  return overlap(figure.before, figure.after) ? percent : `${percent} *`;
}

function rowOf(figure: ComparedFigure): readonly string[] {
  const { scenario, name, before, after, verdict, trade } = figure;
  const judgement = verdict === "accepted" ? `accepted: ${trade?.reason}` : verdict;
  const values = [meanWithRange(before), meanWithRange(after), changeInWords(figure), String(before.length)];
  return [scenario, name, ...values, judgement];
}

/** The figures that differ, the worst first. */
export function differencesTable(figures: readonly ComparedFigure[], release: string): Table {
  const different = figures.filter(({ verdict }) => verdict !== "same");
  const sorted = different.toSorted((one, other) => changeOf(other) - changeOf(one));
  return [["Scenario", "Figure", release, "Working tree", "Change", "Seeds", "Verdict"], ...sorted.map(rowOf)];
}

export function problemsOf({ scenario, figures, error }: Comparison): readonly string[] {
  if (error !== null) return [`"${scenario}" cannot be compared: ${error}`];

  const losses = figures.filter(({ verdict }) => verdict === "loss");
  return losses.map(
    ({ name }) =>
      `"${name}" of "${scenario}" is clearly worse. Mend it, or give the reason in bench/scorecard/accepted.ts.`,
  );
}

export function problemsOfTrades(
  trades: readonly Trade[],
  lastRelease: string,
  scenarios: readonly string[],
): readonly string[] {
  return trades.flatMap(({ release, scenario, figure, reason }) => {
    const subject = `The accepted trade for "${figure}" of "${scenario}"`;
    if (release !== lastRelease)
      return [`${subject} is for ${release}, but the last release is ${lastRelease}. Delete it.`];
    if (!scenarios.includes(scenario)) return [`${subject} names no scenario.`];
    return reason.trim() === "" ? [`${subject} has no reason.`] : [];
  });
}
