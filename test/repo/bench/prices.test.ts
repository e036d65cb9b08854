/** The bill of a month. */
import { expect, it } from "vitest";
import { awakeMonthGbSeconds, monthlyBill } from "../../support/cost/prices.ts";

const nothing = { workerRequests: 0, objectRequests: 0, rowsWritten: 0, awakeObjects: 0 };

it("the plan covers what it includes", () => {
  const included = { workerRequests: 10e6, objectRequests: 1e6, rowsWritten: 50e6, awakeObjects: 1.2 };
  expect([monthlyBill(included), monthlyBill(nothing)]).toEqual([5, 5]);
});

it.each([
  [1.5e6, 128_000, 5.15],
  [3.75e6, 11_059_200, 142.95],
  [12_960_100, 33_177_600, 419.3],
  [21_610_000, 552_960, 20.65],
])(
  "%d calls and %d GB-s cost %d dollars, as in the examples of Cloudflare's price list",
  (calls, gbSeconds, dollars) => {
    expect(
      monthlyBill({ ...nothing, objectRequests: calls, awakeObjects: gbSeconds / awakeMonthGbSeconds }),
    ).toBeCloseTo(dollars);
  },
);

it("written rows are rounded up to a million, and requests to the Worker are not", () => {
  expect(monthlyBill({ ...nothing, rowsWritten: 50.1e6 })).toBe(6);
  expect(monthlyBill({ ...nothing, workerRequests: 10.5e6 })).toBeCloseTo(5.15);
});

it("50 instances that renew every 10 s pay for a whole million GB-s", () => {
  expect(
    monthlyBill({ workerRequests: 13e6, objectRequests: 41e6, rowsWritten: 33e6, awakeObjects: 1.44 }),
  ).toBeCloseTo(24.4);
});
