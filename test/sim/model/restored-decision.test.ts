/** Every state of one decision with a backup and a lost majority (`change/restored-decision.ts`). */
import { expect, test } from "vitest";
import { restoringDecision } from "./change/restored-decision.ts";
import { explore } from "./explorer.ts";

test("[M17, M18, Y8] a decision of three proposers keeps the value that a backup has", () => {
  const model = restoringDecision(3);
  const { violation, reached, states } = explore(model);
  if (violation !== null) throw new Error(`${violation.invariant}: ${violation.trace.join(", ")}`);
  expect(reached.toSorted()).toEqual(Object.keys(model.landmarks).toSorted());
  expect(states).toBe(5_136);
});
