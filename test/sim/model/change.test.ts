/**
 * Every state of one register that passes through three sets (`change/model.ts`). The numbers of states are pinned: a
 * changed number means different behaviour, so find the cause before you update it.
 */
import { expect, test } from "vitest";
import { changingSets, type Bounds } from "./change/model.ts";
import { explore } from "./explorer.ts";

// Later sets have proposers with rounds below, between and above those of the earlier sets (M6).
const models: readonly (Bounds & { readonly states: number })[] = [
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

const earlyModels: typeof models = [
  { register: "decision", rounds: [[2], [1], [3]], early: true, states: 87_016 },
  { register: "decision", rounds: [[2, 4], [3]], early: true, states: 55_422 },
];

test.each(models)("[M3-M8] one $register with proposers of the rounds $rounds", checkEveryState);
test.each(earlyModels)("[M3-M8, P13] early values with proposers of the rounds $rounds", checkEveryState);

function checkEveryState({ states, ...bounds }: (typeof models)[number]): void {
  const model = changingSets(bounds);
  const { violation, reached, states: visited } = explore(model);
  if (violation !== null) throw new Error(`${violation.invariant}: ${violation.trace.join(", ")}`);
  expect(reached.toSorted()).toEqual(Object.keys(model.landmarks).toSorted());
  expect(visited).toBe(states);
}
