import { expect, it } from "vitest";
import { quickHalves } from "../../support/selection.ts";

// `repo/scripts/ci.test.ts` checks that every other test file runs. It cannot notice that it does not run itself.
it("`npm test` runs the folder `repo`", () => {
  expect(quickHalves.flat()).toContain("test/repo/");
});
