/** Mutants of the rule that no client sees the outdated values of keys that have moved. */
import type { Mutant } from "../../mutant.ts";

const common = { area: "moved keys", rule: "O11", check: "test/sim/platform/moved-keys.slow.test.ts" } as const;

export const movedKeys: readonly Mutant[] = [
  {
    ...common,
    name: "lists-moved-keys",
    wrong: "A client that lists a wider prefix reads the old values for ever.",
    file: "src/replica/reads/moved-keys.ts",
    find: "const shown = filter.apply(query, result);",
    replace: "const shown = result;",
    expected: /\[O11\] a wider list has only the other keys/,
  },
  {
    ...common,
    name: "feed-forgets-moves",
    wrong: "Watches that share one request never hear that their keys have moved.",
    file: "workers/replica-client/watching/feed.ts",
    find: "this.#moves = page.moves;",
    replace: "",
    expected: /\[O11\] the watches of moved keys end/,
  },
];
