/** Declares tests of mutants that fail at their first seeds. */
import { expect, it } from "vitest";
import { catalogue } from "./catalogue/all.ts";
import { judge } from "./judge.ts";

/** Longer than any machine takes. */
export const timeoutMs = 3_000_000;

export function checkFirstSeeds(names: readonly string[]): void {
  it.each(names)("%s is caught at its first seeds", async (name) => {
    const mutant = catalogue.find((one) => one.name === name);
    if (mutant === undefined) throw new Error(`no mutant is called ${name}`);
    const { type, verdict } = await judge(mutant, { seeds: 10, timeoutMs });
    expect(type, verdict.message).toBe("caught");
  });
}
