/** The bill of a month. */
import { expect, it } from "vitest";
import { monthlyBill } from "../../../bench/cost/prices.ts";

it("the plan covers what it includes, and the rest is billed", () => {
  const included = { workerRequests: 10e6, objectRequests: 1e6, rowsWritten: 50e6, awakeObjects: 1.2 };
  expect([monthlyBill(included), monthlyBill({ ...included, rowsWritten: 0 })]).toEqual([5, 5]);
  const more = { workerRequests: 20e6, objectRequests: 11e6, rowsWritten: 57e6, awakeObjects: 3 };
  expect(monthlyBill(more)).toBeCloseTo(5 + 3 + 1.5 + 7 + 7.44);
});
