/**
 * Every state of one register that passes through three sets (`change/model.ts`). The numbers of states are pinned: a
 * changed number means different behaviour, so find the cause before you update it.
 */
import { test } from "vitest";
import { checkEveryState, type Pinned } from "./change/every-state.ts";

// Later sets have proposers with rounds below, between and above those of the earlier sets (M6).
const models: readonly Pinned[] = [
  { register: "decision", rounds: [[2], [1], [3]], states: 10_371 },
  { register: "decision", rounds: [[2, 4], [3], [1, 5]], states: 194_664 },
  {
    register: "slot",
    rounds: [
      [3, 6],
      [2, 5],
      [1, 4],
    ],
    states: 127_842,
  },
];

const earlyModels: readonly Pinned[] = [{ register: "decision", rounds: [[2], [1], [3]], early: true, states: 87_016 }];

test.each(models)("[M3-M8] one $register with proposers of the rounds $rounds", checkEveryState);
test.each(earlyModels)("[M3-M8, P13] early values with proposers of the rounds $rounds", checkEveryState);
