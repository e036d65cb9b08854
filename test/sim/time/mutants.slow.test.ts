/** Each mutant must fail the check that it names. This proves that the checks can fail. */
import { expect, it } from "vitest";
import { checksThatCatch } from "./run-mutant.ts";
import { mutants } from "./mutants.ts";

it.each(mutants)("$name is caught by: $check", async (mutant) => {
  expect(await checksThatCatch(mutant)).toContain(mutant.check);
});
