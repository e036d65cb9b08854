/** Twins that fail at their first seeds are called caught, and one that is not wrong is not. `npm run twins` runs all. */
import { describe, expect, it } from "vitest";
import { harmless } from "./twins/catalogue/all.ts";
import { checkFirstSeeds, timeoutMs } from "./twins/first-seeds.ts";
import { judge } from "./twins/judge.ts";

describe("broken twins", () => {
  checkFirstSeeds(["answers-repeats-without-counting", "applies-half-a-transaction"]);

  it("one that changes nothing is reported as surviving", async () => {
    expect((await judge(harmless, { seeds: 1, timeoutMs })).type).toBe("survived");
  });
});
