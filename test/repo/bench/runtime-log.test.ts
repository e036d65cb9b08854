/** The lines of a runtime that make a benchmark fail. */
import { expect, it } from "vitest";
import { RuntimeLog } from "../../support/measuring/runtime-log.ts";

it("a benchmark fails if a request has settled a promise of one that has ended", () => {
  const printed: string[] = [];
  const log = new RuntimeLog((text) => printed.push(text));
  log.add("wnam: anything");
  log.check();
  log.add("wnam: Warning: A promise was resolved or rejected from a different request context than the one");
  expect(() => log.check()).toThrow("logged 1 times");
  expect(printed).toHaveLength(2);
});
