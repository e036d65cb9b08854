/** Declares tests of twins that fail at their first seeds. */
import { expect, it } from "vitest";
import { catalogue } from "./catalogue/all.ts";
import { judge } from "./judge.ts";

/** Longer than any machine takes. */
export const timeoutMs = 3_000_000;

export function checkFirstSeeds(names: readonly string[]): void {
  it.each(names)("%s is caught at its first seeds", async (name) => {
    const twin = catalogue.find((one) => one.name === name);
    if (twin === undefined) throw new Error(`no twin is called ${name}`);
    const { type, verdict } = await judge(twin, { seeds: 10, timeoutMs });
    expect(type, verdict.message).toBe("caught");
  });
}
