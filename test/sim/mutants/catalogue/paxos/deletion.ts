/** Mistakes in the deletion of a namespace. */
import type { Mutant } from "../../mutant.ts";

const common = { area: "deletion", rule: "F12", check: "test/sim/namespace-deletion.slow.test.ts" } as const;

export const deletion: readonly Mutant[] = [
  {
    ...common,
    name: "leaves-no-tombstone",
    wrong: "The next proposal initializes the namespace again, and a decision gets a second value.",
    file: "workers/objects/shared/tombstone-storage.ts",
    find: "this.#write(erased);",
    replace: "",
    expected: /has a second value/,
  },
  {
    ...common,
    name: "erases-in-the-order-of-discovery",
    wrong: "A crash loses the only link to acceptors that still have data.",
    file: "workers/features/namespaces/deleting.ts",
    find: ".toReversed()",
    replace: "",
    expected: /still have data/,
  },
];
