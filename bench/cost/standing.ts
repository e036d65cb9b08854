/**
 * The monthly bill of what stays on. The production code and the library run in the simulator, with three distant regions
 * and one API token. So each run gives the same figures on any machine. The simulator estimates read rows, does not
 * count processor time, and assumes that each call keeps its object awake for at least 50 ms. The backups are
 * counted for 50 namespaces, and multiplied.
 */
import { readFileSync, writeFileSync } from "node:fs";
import type { Gateways } from "../../test/sim/cost/deployment.ts";
import { priceStandingUse, standingUses, type StandingCost, type StandingUse } from "../../test/sim/cost/standing.ts";
import { markdownOf, print, printTable } from "../../test/support/measuring/report.ts";

const page = new URL("../../docs/operating/cost-and-speed.md", import.meta.url);

const bill = ({ dollars }: StandingCost): string => `$${dollars.toFixed(dollars < 10 ? 2 : 0)}`;

const freeShare = ({ freePlan: { share, limit } }: StandingCost): string =>
  `${Math.round(100 * share).toLocaleString("en-GB")}% (${limit})`;

export const countHeadings: readonly string[] = [
  "requests",
  "calls",
  "rows written",
  "rows read",
  "objects awake",
  "bill",
  "free plan",
];

export function formatCounts(cost: StandingCost): string[] {
  const counts = [cost.workerRequests, cost.objectRequests, cost.rowsWritten, cost.rowsRead];
  const millions = counts.map((count) => (count / 1e6).toFixed(2));
  return [...millions, cost.awakeObjects.toFixed(2), `$${cost.dollars.toFixed(2)}`, freeShare(cost)];
}

/** Replaces the measured block of that name in the page on costs. */
export function writeTable(name: string, rows: readonly (readonly string[])[]): void {
  const block = new RegExp(`^(<!-- measured: ${name} -->)$[^]*?^(<!-- end -->)$`, "m");
  const table = markdownOf(rows);
  const text = readFileSync(page, "utf8");
  if (!block.test(text)) throw new Error(`${page.pathname} has no block for the table`);
  writeFileSync(
    page,
    text.replace(block, (_, start: string, end: string) => [start, table, end].join("\n\n")),
  );
  print("The table in docs/operating/cost-and-speed.md is up to date.");
}

/** @param chosen names of uses. Without any, all are priced, and the manual gets their table. */
export async function printStanding(chosen: readonly string[]): Promise<void> {
  const names = Object.keys(standingUses);
  const unknown = chosen.find((name) => !names.includes(name));
  if (unknown !== undefined) throw new Error(`"${unknown}" is not one of ${names.join(", ")}`);
  const costs = new Map<string, Record<Gateways, StandingCost>>();
  const rows: string[][] = [];
  for (const [name, use] of Object.entries<StandingUse>(standingUses)) {
    if (chosen.length > 0 && !chosen.includes(name)) continue;
    const shared = await priceStandingUse(use, "shared");
    const own = use.mayShareGateways === true ? await priceStandingUse(use, "own") : shared;
    costs.set(use.title, { shared, own });
    rows.push([name, ...formatCounts(shared)]);
    if (own !== shared) rows.push([`${name}, own gateways`, ...formatCounts(own)]);
  }
  print("What stays on, simulated, in millions a month, with later deletions:\n");
  printTable([["use", ...countHeadings], ...rows]);
  if (chosen.length > 0) return;
  writeTable("standing", [
    ["What stays on", "One gateway in each region", "One gateway for each program", "Share of the free plan"],
    ...[...costs].map(([title, { shared, own }]) => [title, bill(shared), bill(own), freeShare(shared)]),
  ]);
}
