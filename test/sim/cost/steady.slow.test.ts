/** The manual's table of steady calls is true, and its rules predict the bills of two programs within a factor of two. */
import { expect, it } from "vitest";
import { prices } from "../../support/cost/prices.ts";
import { hasProgram } from "../../support/missing.ts";
import { priceSteadyCalls, steadyCalls, steadyRates, type SteadyCall } from "./steady.ts";
import { simulateBill } from "./taught/bill.ts";
import { orderService } from "./taught/orders.ts";
import { read } from "./taught/sources.ts";
import { flagReaders } from "./taught/workers.ts";

const lines = read("docs/operating/cost-and-speed.md").split("\n");

function amountsOf({ title }: SteadyCall): readonly number[] {
  const row = lines.find((line) => line.startsWith(`| ${title} |`)) ?? "";
  return [...row.matchAll(/\$([\d,]+)/g)].map(([, amount = ""]) => Number(amount.replaceAll(",", "")));
}

it.for(Object.values(steadyCalls))("the row $title has the simulated amounts", async (call) => {
  for (const [at, rate] of steadyRates.entries()) {
    const { dollars } = await priceSteadyCalls(call, rate);
    const error = Math.abs(prices.planMonth + (amountsOf(call)[at] ?? NaN) - dollars);
    expect(error, `${rate} a second cost $${dollars}: run \`npm run cost -- steady\``).toBeLessThanOrEqual(
      dollars / 10,
    );
  }
});

/** Reads the table as a user does, on a straight line between two columns. */
function amountAt(call: SteadyCall, perSecond: number): number {
  const [rates, amounts] = [
    [0, ...steadyRates],
    [0, ...amountsOf(call)],
  ];
  const above = rates.findIndex((rate) => rate >= perSecond);
  const [lowRate = NaN, highRate = NaN] = rates.slice(above - 1);
  const [low = NaN, high = NaN] = amounts.slice(above - 1);
  return low + ((high - low) * (perSecond - lowRate)) / (highRate - lowRate);
}

function expectWithinFactorOfTwo(amount: number, dollars: number): void {
  expect(prices.planMonth + amount).toBeGreaterThan(dollars / 2);
  expect(prices.planMonth + amount).toBeLessThan(dollars * 2);
}

it.for([0.1, 0.3, 1])("the table predicts the bill of %d orders a second", async (orders, { skip }) => {
  skip(!hasProgram("python3"));
  // Three transactions, three further keys, and two keys that expire. Each coordinator lists keys three times a minute.
  const writes = (3 + 3 / 3 + 2) * orders;
  const amount = amountAt(steadyCalls.write, writes) + amountAt(steadyCalls.read, 9 / 60);
  expectWithinFactorOfTwo(amount, (await simulateBill(orderService(orders))).dollars);
});

it.for([30, 300])("the table predicts the bill of %d isolates that read flags", async (isolates) => {
  const { dollars } = await simulateBill(flagReaders(isolates));
  expectWithinFactorOfTwo(amountAt(steadyCalls.read, isolates / 30), dollars);
});

it("the table predicts the bill of 90 isolates that read flags from a separate Synod", async () => {
  const { dollars } = await simulateBill({ ...flagReaders(90), isEmbedded: false });
  expectWithinFactorOfTwo(amountAt(steadyCalls["checked-read"], 3), dollars);
});
