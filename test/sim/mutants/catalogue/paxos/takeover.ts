/** Mutants of the change of leader. */
import type { Mutant } from "../../mutant.ts";

const area = "takeover";

export const takeover: readonly Mutant[] = [
  {
    name: "takes-a-distant-leader-for-a-silent-one",
    area,
    rule: "liveness",
    wrong: "Between regions that are far apart, each read deposes the leader, and writes fail.",
    file: "src/replica/sync/missing-slots.ts",
    find: "this.#leadership.asFollower.openSlotWaitMs(step)",
    replace: "limits.log.silenceMinMs",
    check: "test/sim/far-regions.slow.test.ts",
    expected: /leadership stays where it is/,
  },
];
