/** Further budgets of `change.test.ts`. */
import { test } from "vitest";
import { checkEveryState } from "./change/every-state.ts";

test("[M3-M8] one decision with two rounds in the first and the last set", () => {
  checkEveryState({ register: "decision", rounds: [[2, 4], [3], [1, 5]], states: 194_664 });
});

test("[M3-M8, P13] early values with two rounds in the first set", () => {
  checkEveryState({ register: "decision", rounds: [[2, 4], [3]], early: true, states: 55_422 });
});
