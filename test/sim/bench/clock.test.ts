/** `npm run bench -- clock` with few pages. All times are virtual. */
import { expect, it } from "vitest";
import { networks } from "../../../bench/clock/networks.ts";
import { measurePages } from "../../../bench/clock/pages.ts";
import { summaryTable } from "../../../bench/clock/tables.ts";
import { keysOf } from "../../../bench/run.ts";

it("the manual's table has a figure for each clock in each row", async () => {
  const [, ...rows] = await summaryTable(1);
  expect(rows).toHaveLength(6);
  for (const [, ...cells] of rows) expect(cells.join(" ")).toMatch(/^[\d,]+ [\d,]+ [\d,]+$/);
});

it.for(keysOf(networks))("both clocks have the true time in their bounds on the network %s", async (network) => {
  for (const client of ["regions", "gateway"] as const) {
    const { misses, widthMs } = await measurePages(client, { network, pages: 1, minutes: 10 });
    expect([misses, Number.isFinite(widthMs)]).toEqual([0, true]);
  }
});
