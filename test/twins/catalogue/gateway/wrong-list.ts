/** Twins of the guard against a wrong list in `SYNOD_REGIONS`. */
import type { Twin } from "../../twin.ts";

const area = "wrong-list";
const check = "test/sim/wrong-list.test.ts";

export const wrongList: readonly Twin[] = [
  {
    name: "skips-three-unlisted-answers",
    area,
    rule: "F15",
    wrong: "A second namespace begins if the three old regions are the last to answer.",
    file: "src/paxos/unlisted-regions.ts",
    find: "dispensableAnswers = 2",
    replace: "dispensableAnswers = 3",
    check,
    expected: /\[F15\] the refusal/,
  },
  {
    name: "waits-too-long-for-unlisted-regions",
    area,
    rule: "F16",
    wrong: "The silence of the unlisted regions uses up the time of a first write.",
    file: "src/paxos/unlisted-regions.ts",
    find: "remainingRounds = 4",
    replace: "remainingRounds = 0",
    check,
    expected: /\[F16\] the status of a slow first write/,
  },
  {
    name: "forgets-the-start-of-the-replica",
    area,
    rule: "F16",
    wrong: "A replica that has started slowly waits for the unlisted regions beyond the gateway's deadline.",
    file: "src/replica/commands.ts",
    find: "? ageMs : 0",
    replace: "? 0 : 0",
    check,
    expected: /\[F16\] the status of a slow first write/,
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
