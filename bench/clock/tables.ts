/** The tables of `npm run bench -- clock`. */
import { keysOf, whole, type Table } from "../run.ts";
import { clients, type ClientName } from "./clients.ts";
import type { NetworkName } from "./networks.ts";
import { measurePages, type Figures, type Load } from "./pages.ts";

type Comparison = readonly (readonly [ClientName, Figures])[];

const titles: Readonly<Record<ClientName, string>> = {
  cristian: "Cristian's method",
  regions: "`clock()`",
  gateway: '`source: "gateway"`',
};

async function compare(load: Load): Promise<Comparison> {
  const comparison: [ClientName, Figures][] = [];
  for (const client of keysOf(clients)) comparison.push([client, await measurePages(client, load)]);
  return comparison;
}

/** The table of the manual. */
export async function summaryTable(pages: number): Promise<Table> {
  // The few pages whose first requests are slow decide this percentile, so it needs many pages.
  const firstMinute = await compare({ network: "phone", pages: 20 * pages, minutes: 1 });
  const phone = await compare({ network: "phone", pages, minutes: 30 });
  const upload = await compare({ network: "upload", pages, minutes: 5 });
  const sydney = await compare({ network: "sydney", pages, minutes: 1 });
  // Each start is a further measurement, so short visits cost more than pages that stay open.
  const allDay = await compare({ network: "phone", pages: Math.ceil(pages / 40), minutes: 600 });

  const row = (title: string, comparison: Comparison, figure: keyof Figures): readonly string[] => [
    title,
    ...comparison.map(([, figures]) => whole(figures[figure])),
  ];
  return [
    ["Simulated", ...keysOf(clients).map((client) => titles[client])],
    row("Phone: error in minute 1, ms", firstMinute, "errorInMinute1Ms"),
    row("Phone: error after minute 5, ms", phone, "laterErrorMs"),
    row("Phone: width of the interval, ms", phone, "widthMs"),
    row("Fibre, opened during an upload: error in minutes 3 to 5, ms", upload, "errorInMinutes3To5Ms"),
    row("Fibre in Sydney: first answer, ms", sydney, "firstAnswerMs"),
    row("10,000 pages, each open for 10 hours at a time: dollars a month", allDay, "dollars"),
  ];
}

const columns: Readonly<Record<keyof Figures, string>> = {
  firstAnswerMs: "First answer, ms",
  errorInMinute1Ms: "Error in minute 1",
  errorInMinutes3To5Ms: "In minutes 3 to 5",
  laterErrorMs: "Later",
  widthMs: "Width",
  misses: "Misses",
  dollars: "Dollars",
};

/** All figures of each clock on each of these networks. */
export async function fullTable(networks: readonly NetworkName[], pages: number): Promise<Table> {
  const rows = [["Network", "Clock", ...Object.values(columns)]];
  for (const network of networks) {
    for (const [client, figures] of await compare({ network, pages, minutes: 30 })) {
      rows.push([network, titles[client], ...keysOf(columns).map((figure) => whole(figures[figure]))]);
    }
  }
  return rows;
}
