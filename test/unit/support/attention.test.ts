/** How the console and the command order the old items of `/attention`. */
import { expect, it } from "vitest";
import { newestFirst } from "../../../src/support/text/attention.ts";

it("orders by age, whatever the messages say, with an unknown age last", () => {
  const items = [{ message: "1 s ago" }, { message: "2 s ago", ageMs: 9e8 }, { message: "9 d ago", ageMs: 4e6 }];
  expect(newestFirst(items).map(({ ageMs }) => ageMs)).toEqual([4e6, 9e8, undefined]);
});
