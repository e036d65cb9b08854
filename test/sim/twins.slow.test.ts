/** Further twins of `twins.test.ts`. */
import { describe } from "vitest";
import { checkFirstSeeds } from "./twins/first-seeds.ts";

describe("broken twins", () => {
  checkFirstSeeds(["leaves-its-vote-unwritten", "learns-from-one-vote", "forgets-a-decision-vote"]);
});
