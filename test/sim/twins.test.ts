/**
 * The broken twins, as far as every test run can afford: the ones that fail at their first seeds do, and one that is not
 * wrong is not called caught. All of them run in `npm run twins`.
 */
import { describe, expect, it } from "vitest";
import { catalogue, harmless } from "./twins/catalogue/all.ts";
import { judge } from "./twins/judge.ts";

/** Longer than any machine takes. */
const timeoutMs = 3_000_000;

describe("broken twins", () => {
  it.each([
    "leaves-its-vote-unwritten",
    "answers-repeats-without-counting",
    "learns-from-one-vote",
    "forgets-a-decision-vote",
    "applies-half-a-transaction",
  ])("%s is caught at its first seeds", async (name) => {
    const twin = catalogue.find((one) => one.name === name);
    if (twin === undefined) throw new Error(`no twin is called ${name}`);
    const { type, verdict } = await judge(twin, { seeds: 10, timeoutMs });
    expect(type, verdict.message).toBe("caught");
  });

  it("one that changes nothing is reported as surviving", async () => {
    expect((await judge(harmless, { seeds: 1, timeoutMs })).type).toBe("survived");
  });
});
