/** Each program that the manual teaches, and that keeps running, has a price. `bills.slow.test.ts` checks the figures. */
import { expect, it } from "vitest";
import { isStatedRightly, statedBill, titleOf } from "./bill.ts";
import { endingPrograms, taughtPrograms } from "./programs.ts";
import { isAt, mayKeepRunning, runningSources, textAt } from "./sources.ts";

it("each program that may keep running is priced", () => {
  const listed = [...taughtPrograms, ...endingPrograms];
  const unpriced = runningSources().filter((source) => !listed.some((place) => isAt(source, place)));
  const remedy = "add it to test/sim/cost/taught/programs.ts. `npm run cost -- taught FILE` then prints its bill";
  expect(unpriced, remedy).toEqual([]);
});

it("each listed program exists, and its page has the words that state its bill", () => {
  for (const place of endingPrograms) expect(mayKeepRunning(textAt(place)), titleOf(place)).toBe(true);
  for (const program of taughtPrograms) {
    expect(program.edit?.(textAt(program)) ?? textAt(program), titleOf(program)).not.toBe("");
    expect(statedBill(program), titleOf(program)).toBeGreaterThanOrEqual(5);
  }
});

it.each([
  ["setInterval(() => publish(), 1000);", true],
  ['synod.work<Order>("payments", pay);', true],
  ['await synod.schedule("a").put({ every: 1 });', true],
  ['await synod.cached("flags/");', true],
  ["while True:\n    poll()", true],
  ["for (;;) await poll();", true],
  ["ExecStart=synod check --node a", true],
  ['await synod.put("a", "b"); // while nobody looks', false],
])("%j may keep running: %s", (text, expected) => {
  expect(mayKeepRunning(text)).toBe(expected);
});

it("refuses a bill that differs from the page, and one above the plan that no page states", () => {
  const claim = { page: "README.md", words: "The Workers Paid plan ($_ a month)" };
  expect([5, 5.3, 6, 4].map((dollars) => isStatedRightly({ claim }, dollars))).toEqual([true, true, false, false]);
  expect([5, 5.15].map((dollars) => isStatedRightly({}, dollars))).toEqual([true, false]);
  expect(() => statedBill({ claim: { ...claim, words: "Synod is free ($_)" } })).toThrow("README.md must say");
});
