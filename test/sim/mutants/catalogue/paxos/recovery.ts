/** Mistakes in the recovery after a lost majority. */
import type { Mutant } from "../../mutant.ts";

const area = "recovery";
const pages = "src/paxos/change/pages.ts";
const model = "test/sim/model/restored-decision.test.ts";

export const recovery: readonly Mutant[] = [
  {
    name: "ranks-a-survivor-like-a-backup",
    area,
    rule: "M17",
    wrong: "A survivor's vote for a value that was never chosen beats the backup.",
    file: pages,
    find: "ballot: survivorBallot(vote.ballot)",
    replace: "ballot: lowestBallot",
    check: model,
    expected: /M18 the backup's value beats/,
  },
  {
    name: "saves-an-outranked-inheritance",
    area,
    rule: "Y8",
    wrong: "Two acceptors have inherited one lone vote, and the backup takes it for chosen.",
    file: pages,
    find: "vote.inherited === true && isOutranked",
    replace: "false",
    check: model,
    expected: /Y8 a backup after a change/,
  },
];
