/** A further budget of `change.test.ts`. */
import { test } from "vitest";
import { checkEveryState } from "./change/every-state.ts";

test("[M3-M8, P13] early values with two rounds in the first set", () => {
  checkEveryState({ register: "decision", rounds: [[2, 4], [3]], early: true, states: 55_422 });
});
