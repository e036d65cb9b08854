/** Mutants of the replacement of a chosen plan. */
import type { Mutant } from "../../mutant.ts";

const area = "change";
const acceptor = "src/paxos/change/acceptor.ts";
const model = "test/sim/model/lost-plan.test.ts";

export const lostPlan: readonly Mutant[] = [
  {
    name: "replaces-a-plan-despite-its-seal",
    area,
    rule: "M27",
    wrong: "A plan that has inherited works beside the one in its place.",
    file: acceptor,
    find: "voter.doubt?.isKept === true",
    replace: "false",
    check: model,
    expected: /M28 a replaced plan never inherits/,
  },
  {
    name: "seals-despite-a-doubt",
    area,
    rule: "M28",
    wrong: "A replaced plan wakes up, inherits and votes.",
    file: acceptor,
    find: `request.type === "discard" ? null : refusalOf(view, known, request.set)`,
    replace: "null",
    check: model,
    expected: /M28 /,
  },
  {
    name: "doubts-for-ever",
    area,
    rule: "M28",
    wrong: "With one seal and one doubt, neither set has a majority.",
    file: acceptor,
    find: "keeping(stored, request.set)",
    replace: "stored",
    check: model,
    expected: /M28 any majority can go on/,
  },
];
