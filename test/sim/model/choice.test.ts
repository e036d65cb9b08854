/** Every state of the choice of a successor (`change/choice.ts`). The numbers of states are pinned, as in `change.test.ts`. */
import { expect, test } from "vitest";
import { choosingSuccessors, type Bounds } from "./change/choice.ts";
import { explore } from "./explorer.ts";

const models: readonly (Bounds & { readonly states: number })[] = [
  { plans: ["x", "y"], losses: 1, states: 43_014 },
  { plans: ["X", "Y"], losses: 2, states: 18_554 },
  { plans: ["x", "Y"], losses: 2, states: 18_123 },
];

test.each(models)("[M1, M2, M17] operators with the plans $plans, and $losses losses", ({ states, ...bounds }) => {
  const model = choosingSuccessors(bounds);
  const { violation, reached, states: visited } = explore(model);
  if (violation !== null) throw new Error(`${violation.invariant}: ${violation.trace.join(", ")}`);
  expect(reached.toSorted()).toEqual(Object.keys(model.landmarks).toSorted());
  expect(visited).toBe(states);
});
