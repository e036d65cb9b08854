/** Mutants of the acceptor: what it promises and votes for. */
import type { Edit, Mutant } from "../../mutant.ts";

const area = "acceptor";
const file = "src/paxos/acceptor.ts";

/** The acceptor's own assertion would stop it before the simulator's checkers see the mistake. */
const withoutAssertion: Edit = {
  file,
  find: 'assert(outranks(ballot, promised), "A1 a promise only rises");',
  replace: "",
};

export const acceptor: readonly Mutant[] = [
  {
    name: "promises-below-its-promise",
    area,
    rule: "A1",
    wrong: "A lower ballot lowers the promise, so two proposers recover the same slots.",
    file,
    find: `is completing.
  if (subjectState.promised !== null && outranks(subjectState.promised, request.ballot)) {`,
    replace: `is completing.
  if (false) {`,
    also: [
      withoutAssertion,
      {
        file: "workers/objects/acceptor/storage/acceptor-storage.ts",
        find: "higherBallot(subjectState.promised, change.ballot)",
        replace: "change.ballot",
      },
    ],
    check: "simulation",
    expected: /\[(A1|C2)\]/,
  },
  {
    name: "accepts-below-its-promise",
    area,
    rule: "A2",
    wrong: "A vote under a ballot that a majority has already outranked overwrites what the higher one chose.",
    file,
    find: `found this slot empty.
  if (subjectState.promised !== null && outranks(subjectState.promised, request.ballot)) {`,
    replace: `found this slot empty.
  if (false) {`,
    also: [withoutAssertion],
    check: "simulation",
    expected: /\[(A[23]|C2)\]/,
  },
];
