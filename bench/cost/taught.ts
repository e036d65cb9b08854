/** The simulated bills of the programs that the manual teaches, beside those that their pages state. */
import { simulateBill, statedBill, titleOf } from "../../test/sim/cost/taught/bill.ts";
import { taughtPrograms } from "../../test/sim/cost/taught/programs.ts";
import { printTable } from "../../test/support/measuring/report.ts";
import { countHeadings, formatCounts } from "./standing.ts";

/** @param part selects the programs whose path contains it. */
export async function printTaught(part: string): Promise<void> {
  const rows: string[][] = [];
  for (const program of taughtPrograms.filter(({ file }) => file.includes(part)))
    rows.push([titleOf(program), ...formatCounts(await simulateBill(program)), `$${statedBill(program)}`]);
  if (rows.length === 0) throw new Error(`no priced program has "${part}" in its path`);
  printTable([["program, in millions a month", ...countHeadings, "stated"], ...rows]);
}
