/** Mutants of the library's clock. A sleep of the machine during its start catches them. */
import type { Mutant } from "../mutant.ts";

const mutants: readonly Pick<Mutant, "name" | "wrong" | "file" | "find" | "replace">[] = [
  {
    name: "trusts-an-answer-from-before-a-sleep",
    wrong: "The clock uses its very first response, although the machine has slept since.",
    file: "src/client/time/shared-sources.ts",
    find: "isFirstRound && !first.hasSlept()",
    replace: "isFirstRound",
  },
  {
    name: "notices-sleeps-from-its-first-answer-on",
    wrong: "A sleep during the first round has no earlier comparison of the clocks to differ from.",
    file: "src/client/time/clock.ts",
    find: "this.#detectSleep(); this.#running = true;",
    replace: "this.#running = true;",
  },
];

export const clockSleep: readonly Mutant[] = mutants.map((mutant) => ({
  ...mutant,
  area: "library",
  rule: "T6",
  check: "test/sim/property/clock-sleep.test.ts",
  expected: /misses the true time/,
}));
