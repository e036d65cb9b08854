/** Writes the manual's table of what calls at a steady rate add to the bill. They run in the simulator, as in `standing.ts`. */
import { priceSteadyCalls, steadyCalls, steadyRates } from "../../test/sim/cost/steady.ts";
import { prices } from "../../test/support/cost/prices.ts";
import { printTable } from "../../test/support/measuring/report.ts";
import { writeTable } from "./standing.ts";

export async function printSteady(): Promise<void> {
  const rows = [["Calls a second", ...steadyRates.map(String)]];
  for (const call of Object.values(steadyCalls)) {
    const row: string[] = [call.title];
    for (const rate of steadyRates) {
      const { dollars } = await priceSteadyCalls(call, rate);
      row.push(`$${Math.round(dollars - prices.planMonth).toLocaleString("en-GB")}`);
    }
    rows.push(row);
  }
  printTable(rows);
  writeTable("steady", rows);
}
