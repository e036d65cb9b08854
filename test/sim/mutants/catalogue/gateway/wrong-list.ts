/** Mutants of the guard against a wrong list in `SYNOD_REGIONS`. */
import type { Mutant } from "../../mutant.ts";

const area = "wrong-list";
const check = "test/sim/wrong-list.test.ts";

export const wrongList: readonly Mutant[] = [
  {
    name: "skips-three-unlisted-answers",
    area,
    rule: "F15",
    wrong: "A second namespace begins if the three old regions are silent.",
    file: "src/paxos/unlisted-regions.ts",
    find: "dispensableAnswers = 2",
    replace: "dispensableAnswers = 3",
    check,
    expected: /\[F15\] the refusal/,
  },
  {
    name: "takes-silence-for-an-answer",
    area,
    rule: "F15",
    wrong: "A second namespace begins while the old regions start.",
    file: "src/paxos/initialization.ts",
    find: "if (silent.length <= dispensableAnswers) return treatAsNew(state);",
    replace: "if (silent.length <= asked.length) return treatAsNew(state);",
    check,
    expected: /\[F15\] the refusal with the seed/,
  },
  {
    name: "skips-the-last-two-answers",
    area,
    rule: "F15",
    wrong: "A second namespace begins if the old region that answers first has lost its data.",
    file: "src/paxos/initialization.ts",
    find: "silent.length > 1 &&",
    replace: "silent.length > 2 &&",
    check,
    expected: /\[F15\] the refusal/,
  },
  {
    name: "surveys-the-wrong-regions",
    area,
    rule: "F17",
    wrong: "The status reports lost data in regions that never had any.",
    file: "workers/features/regions/survey.ts",
    find: "if (found.set !== null) return [{ ...found, wrongList }, others];",
    replace: "return [{ ...found, wrongList }, others];",
    check,
    expected: /\[F17\] the status/,
  },
  {
    name: "asks-unlisted-regions-for-each-stranger",
    area,
    rule: "F18",
    wrong: "Each wrong token causes a call of every unlisted region.",
    file: "workers/features/tokens/missing-system.ts",
    find: "last.startedAt = context.now();",
    replace: "",
    check,
    expected: /\[F18\] the calls/,
  },
];
