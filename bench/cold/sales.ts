/** Sales, while each object takes only as many calls as Cloudflare's soft limit allows. */
import { deployForSale, introduceToken, newGateways, runSale, type Sale } from "../../test/sim/gray/sale.ts";
import { median } from "../../test/support/measuring/report.ts";
import { progress, whole, type Table } from "../run.ts";

export interface SaleOptions {
  readonly visitors: number;
  /** The result depends much on how soon the first proposal is chosen, so try several seeds. */
  readonly seed: number;
  /** The mean time until a write is durable. */
  readonly commitMs: number;
  /** The gateways in each city, in the sales whose visitors share gateways. */
  readonly inEachCity: number;
  /** How long before a sale the shared gateways have last seen the API token, in ms. Null: never. */
  readonly knownMs: number | null;
}

interface Row extends Pick<Sale, "ids" | "isLocal"> {
  readonly sharesGateways: boolean;
}

const rows: readonly Row[] = [
  { isLocal: true, ids: 1, sharesGateways: false },
  { isLocal: true, ids: 100, sharesGateways: false },
  { isLocal: false, ids: 1, sharesGateways: false },
  { isLocal: false, ids: 100, sharesGateways: false },
  { isLocal: false, ids: 1, sharesGateways: true },
  { isLocal: false, ids: 100, sharesGateways: true },
];

function nameOf({ isLocal, sharesGateways }: Row, { inEachCity, knownMs }: SaleOptions): string {
  if (isLocal) return "Inside your Worker";
  if (!sharesGateways) return "API token";
  return `${knownMs === null ? "API token" : "Known API token"}, ${inEachCity} gateways in each city`;
}

async function measureSale(row: Row, options: SaleOptions): Promise<readonly string[]> {
  const { ids, isLocal, sharesGateways } = row;
  const { visitors, seed, commitMs, inEachCity, knownMs } = options;
  const name = nameOf(row, options);
  progress(`a sale of ${ids} to ${visitors}, ${name}`);

  const app = await deployForSale(1, seed, commitMs);
  const gateways = sharesGateways ? newGateways(app, inEachCity) : undefined;
  if (gateways !== undefined && knownMs !== null) await introduceToken(app, gateways, knownMs);

  const { queues } = app.cluster;
  const callsBefore = queues.calls;
  const answers = await runSale(app, { visitors, ids, isLocal, gateways });

  const failures = answers.filter(({ status }) => status >= 300).length;
  const times = answers.map(({ tookMs }) => tookMs);
  const figures = [visitors, ids, failures, median(times), Math.max(...times)].map(whole);
  return [name, ...figures, ((queues.calls - callsBefore) / visitors).toFixed(1)];
}

export async function measureSales(options: SaleOptions): Promise<Table> {
  const table: (readonly string[])[] = [
    ["Sale", "Visitors", "Ids", "Failures", "Median, ms", "Longest, ms", "Calls for each"],
  ];
  for (const row of rows) table.push(await measureSale(row, options));
  return table;
}
