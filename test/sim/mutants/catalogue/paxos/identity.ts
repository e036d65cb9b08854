/** Mutants of an acceptor's identity. */
import type { Mutant } from "../../mutant.ts";

const area = "identity";

export const identity: readonly Mutant[] = [
  {
    name: "retires-a-sound-acceptor",
    area,
    rule: "F5",
    wrong: "A replica holds the counter in an old acceptor's late answer against the acceptor of the new set.",
    file: "src/replica/regions/succession.ts",
    find: "contact: true,",
    replace: "contact: false,",
    check: "test/sim/changes/late-answers.test.ts",
    expected: /\[F5\] the sound acceptor/,
  },
];
