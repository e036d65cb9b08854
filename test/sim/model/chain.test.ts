/** Every state of two whole changes (`change/chain.ts`), and of the replicas during one (`change/replicas.ts`). */
import { changingTwice } from "./change/chain.ts";
import { checkModel } from "./change/check.ts";
import { movingReplicas } from "./change/replicas.ts";

checkModel("[M9-M11, M14] one register through three sets", changingTwice, [
  { bounds: { regions: ["abc", "abc"], faults: 0, losses: 2 }, states: 1_316 },
  { bounds: { regions: ["cde", "abc"], faults: 1, losses: 0 }, states: 7_369 },
  { bounds: { regions: ["abc", "abc"], faults: 1, losses: 2 }, states: 102_843, large: true },
  { bounds: { regions: ["abc", "abc"], faults: 2, losses: 0 }, states: 189_815, large: true },
]);

checkModel("[M12] five replicas and the floor", movingReplicas, [{ bounds: { slots: 2 }, states: 2_802 }]);
