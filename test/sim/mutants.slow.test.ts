/** Further mutants of `mutants.test.ts`. */
import { describe } from "vitest";
import { checkFirstSeeds } from "./mutants/first-seeds.ts";

describe("mutants", () => {
  checkFirstSeeds(["leaves-its-vote-unwritten", "learns-from-one-vote", "forgets-a-decision-vote"]);
});
