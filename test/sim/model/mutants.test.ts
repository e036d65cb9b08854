/**
 * Tests the model checker. Every mutant must first violate its expected invariant, and must be able to reach two chosen
 * values. An undetected mutant reveals a gap in the model or its invariants.
 */
import { readdirSync } from "node:fs";
import { expect, test } from "vitest";
import { checkMutants, isCostly } from "./single-decree/check-mutants.ts";
import { mutants } from "./mutants/all.ts";

checkMutants(mutants.filter((mutant) => !isCostly(mutant)));

test("every mutant on file is listed", () => {
  const files = readdirSync(new URL("mutants", import.meta.url)).filter((f) => f !== "mutant.ts" && f !== "all.ts");
  expect(mutants.length).toBe(files.length);
});
