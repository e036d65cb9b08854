/** A further budget of `groups.test.ts`. */
import { catchingUp, checkGroups, proposing, repeated, x, y } from "./groups/check.ts";

checkGroups([
  {
    title: "[P10] a group catches up beside a group that proposes",
    proposers: [proposing(x, y), catchingUp(x, y)],
    third: "cut",
    states: 153_633,
    landmarks: repeated,
  },
]);
