/** Sales, while each object takes only as many calls as Cloudflare's soft limit allows. */
import { deployForSale, runSale, type Sale } from "../../test/sim/gray/sale.ts";
import { median } from "../../test/support/measuring/report.ts";
import { progress, whole, type Table } from "../run.ts";

async function measureSale(sale: Sale, seed: number): Promise<readonly string[]> {
  const way = sale.isLocal ? "`local`" : "API token";
  progress(`a sale of ${sale.ids} to ${sale.visitors}, ${way}`);
  const app = await deployForSale(1, seed);
  const { queues } = app.cluster;
  const callsBefore = queues.calls;
  const answers = await runSale(app, sale);
  const failures = answers.filter(({ status }) => status >= 300).length;
  const times = answers.map(({ tookMs }) => tookMs);
  const figures = [sale.visitors, sale.ids, failures, median(times), Math.max(...times)].map(whole);
  return [way, ...figures, ((queues.calls - callsBefore) / sale.visitors).toFixed(1)];
}

/** The result depends much on how soon the first proposal is chosen, so try several seeds. */
export async function measureSales(visitors: number, seed: number): Promise<Table> {
  const table: (readonly string[])[] = [
    ["Sale", "Visitors", "Ids", "Failures", "Median, ms", "Longest, ms", "Calls for each"],
  ];
  for (const isLocal of [true, false]) {
    for (const ids of [1, 100]) table.push(await measureSale({ visitors, ids, isLocal }, seed));
  }
  return table;
}
