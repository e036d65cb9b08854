/**
 * The monthly bill of what stays on. The production code and the library run in the simulator, with three distant regions
 * and one API token. So each run gives the same figures on any machine. The simulator does not count read rows or
 * processor time, and it assumes that each call keeps its object awake for at least 50 ms. The backups are
 * counted for 50 namespaces, and multiplied.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { priceStandingUse, standingUses, type StandingCost } from "../../test/sim/cost/standing.ts";
import { markdownOf, print, printTable } from "../../test/support/measuring/report.ts";

const page = new URL("../../docs/operating/cost.md", import.meta.url);
const block = /^(<!-- measured: standing -->)$[^]*?^(<!-- end -->)$/m;

const bill = ({ dollars }: StandingCost): string => `$${dollars.toFixed(dollars < 10 ? 2 : 0)}`;

const freeShare = ({ freePlan: { share, limit } }: StandingCost): string =>
  `${Math.round(100 * share).toLocaleString("en-GB")}% of the ${limit}`;

function writeTable(costs: ReadonlyMap<string, StandingCost>): void {
  const table = markdownOf([
    ["What stays on", "Bill for a month, with the plan's $5", "Share of the free plan"],
    ...[...costs].map(([title, cost]) => [title, bill(cost), freeShare(cost)]),
  ]);
  const text = readFileSync(page, "utf8");
  if (!block.test(text)) throw new Error(`${page.pathname} has no block for the table`);
  writeFileSync(
    page,
    text.replace(block, (_, start: string, end: string) => [start, table, end].join("\n\n")),
  );
  print("The table in docs/operating/cost.md is up to date.");
}

/** @param chosen names of uses. Without any, all are priced, and the manual gets their table. */
export async function printStanding(chosen: readonly string[]): Promise<void> {
  const names = Object.keys(standingUses);
  const unknown = chosen.find((name) => !names.includes(name));
  if (unknown !== undefined) throw new Error(`"${unknown}" is not one of ${names.join(", ")}`);
  const costs = new Map<string, StandingCost>();
  const rows: string[][] = [];
  for (const [name, use] of Object.entries(standingUses)) {
    if (chosen.length > 0 && !chosen.includes(name)) continue;
    const cost = await priceStandingUse(use);
    const millions = [cost.workerRequests, cost.objectRequests, cost.rowsWritten].map((n) => (n / 1e6).toFixed(2));
    costs.set(use.title, cost);
    rows.push([name, ...millions, cost.awakeObjects.toFixed(2), `$${cost.dollars.toFixed(2)}`, freeShare(cost)]);
  }
  print("What stays on, simulated, in millions a month, with later deletions:\n");
  printTable([["use", "requests", "calls", "rows written", "objects awake", "bill", "free plan"], ...rows]);
  if (chosen.length === 0) writeTable(costs);
}
