/** Mutants that fail at their first seeds are called caught, and one that is not wrong is not. `npm run mutants` runs all. */
import { describe, expect, it } from "vitest";
import { harmless } from "./mutants/catalogue/all.ts";
import { checkFirstSeeds, timeoutMs } from "./mutants/first-seeds.ts";
import { judge } from "./mutants/judge.ts";

describe("mutants", () => {
  checkFirstSeeds(["answers-repeats-without-counting", "applies-half-a-transaction"]);

  it("one that changes nothing is reported as surviving", async () => {
    expect((await judge(harmless, { seeds: 1, timeoutMs })).type).toBe("survived");
  });
});
