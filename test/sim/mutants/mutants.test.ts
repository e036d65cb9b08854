/** Checks that each mutant's edits still apply, and give code that can run. `npm run mutants` runs the mutants, and `test/sim` runs a few. */
import { posix } from "node:path";
import { describe, expect, it } from "vitest";
import { checkers } from "../checkers/all.ts";
import { allWorkloads } from "../library/run.ts";
import { catalogue, harmless } from "./catalogue/all.ts";
import { fileOf, sourceOf } from "./sources.ts";
import { appliedAll, editsOf, simulations } from "./mutant.ts";
import { unknownNames } from "./unknown-names.ts";

describe("mutants", () => {
  it.each([...catalogue, harmless].map((mutant) => [mutant.name, mutant] as const))("%s fits the code", (_, mutant) => {
    for (const [file, edits] of Map.groupBy(editsOf(mutant), fileOf)) {
      const source = sourceOf(file);
      const changed = appliedAll(edits, source);
      expect(changed).not.toBe(source);
      expect(unknownNames(edits, changed), `names that ${file} does not have`).toEqual([]);
      const imports = edits.flatMap(({ replace }) => replace.match(/(?<=from ")\.[^"]+/g) ?? []);
      for (const path of imports) expect(sourceOf(posix.join(file, "..", path))).not.toBe("");
    }
    if (mutant.check.startsWith("test/")) expect(sourceOf(mutant.check)).not.toBe("");
  });

  it("do not fit after a rename that has missed their replacement", () => {
    const check = (replace: string): readonly string[] => {
      const edits = [{ file: "f.ts", find: "return now;", replace }];
      return unknownNames(edits, appliedAll(edits, "(now: number) => { return now; }; (other) => other;"));
    };
    expect(check("const later = Math.max(now, 1); return later;")).toEqual([]);
    expect(check("return other + now.memberOfNothing;")).toEqual(["other", "memberOfNothing"]);
    expect(() => check("return (now;")).toThrow("Expected");
  });

  it("exist for each kind of simulation, each checker, and each workload of the library", () => {
    const named = new Set(catalogue.flatMap(({ check, only }) => [check, only]));
    const needed = [...Object.keys(simulations), ...Object.keys(checkers), ...allWorkloads.map(({ name }) => name)];
    expect(needed.filter((name) => !named.has(name))).toEqual([]);
  });

  it("have names of their own", () => {
    expect(new Set(catalogue.map(({ name }) => name)).size).toBe(catalogue.length);
  });
});
