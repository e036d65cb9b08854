/** Mutants of the log during an upgrade. */
import type { Mutant } from "../../mutant.ts";

const area = "log";

export const log: readonly Mutant[] = [
  {
    name: "writes-new-forms-after-the-first-upgrade",
    area,
    rule: "L10",
    wrong: "Two upgraded replicas write a form that stops the third.",
    file: "src/replica/sync/peers.ts",
    find: "return Math.min(SEMANTICS,",
    replace: "return Math.max(assumed,",
    check: "test/sim/upgrade.slow.test.ts",
    expected: /has semantics that a replica cannot apply/,
  },
];
