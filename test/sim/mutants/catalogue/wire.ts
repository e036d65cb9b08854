/** Mutants of the messages between objects. */
import type { Mutant } from "../mutant.ts";

const area = "wire";

export const wire: readonly Mutant[] = [
  {
    name: "states-no-hops",
    area,
    rule: "W2",
    wrong: "The leader and a replica that loads its snapshot call each other until the platform refuses it.",
    file: "workers/objects/replica/replica-executor.ts",
    find: "withHops(encoded, hops)",
    replace: "withHops(encoded, Math.min(hops, 1))",
    check: "test/sim/platform/invocations.slow.test.ts",
    expected: /chain of calls has more than 16/,
  },
];
