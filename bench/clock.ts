/** `npm run bench -- clock`: both sources of `synod.clock()` beside Cristian's method, in virtual time. */
import { print, printTable } from "../test/support/measuring/report.ts";
import { networks } from "./clock/networks.ts";
import { fullTable, summaryTable } from "./clock/tables.ts";
import { keysOf, progress, runBenchmark, type Report, type Run } from "./run.ts";

async function measure({ isQuick, integer, choices }: Run<"only" | "pages">): Promise<Report> {
  const pages = integer("pages", isQuick ? 2 : 200);
  const only = choices("only", keysOf(networks));
  if (only !== undefined) return { tables: { "clock-networks": await fullTable(only, pages) } };

  // The manual shows only the summary, so the report must not have this table.
  progress("all networks");
  printTable(await fullTable(keysOf(networks), Math.ceil(pages / 10)));
  print("");

  progress("the summary");
  return { tables: { clock: await summaryTable(pages) } };
}

await runBenchmark({
  name: "clock",
  method: `The real library runs as in a browser, in virtual time. The networks and the routes of /time are imitated.
Each page reads its clock every 3 s. Cristian's method takes the best of five requests, every ten minutes.
An error is that of the estimate, at the 99th percentile. Other times are medians. A miss is an interval without the true time.
The dollars are the bill for a month with 10,000 open pages and no API token, without awake time and processor time.
A page stays open for up to 30 minutes, but for 10 hours in the summary's bill.`,
  flags: {
    only: `print all figures of these networks, of ${keysOf(networks).join(", ")}`,
    pages: "the pages for each clock and network (200). Without --only, the table of all networks gets a tenth",
  },
  measure,
});
