/** Explores one register that passes through three sets. A changed number of states means different behaviour. */
import { expect } from "vitest";
import { explore } from "../explorer.ts";
import { changingSets, type Bounds } from "./model.ts";

export type Pinned = Bounds & { readonly states: number };

export function checkEveryState({ states, ...bounds }: Pinned): void {
  const model = changingSets(bounds);
  const { violation, reached, states: visited } = explore(model);
  if (violation !== null) throw new Error(`${violation.invariant}: ${violation.trace.join(", ")}`);
  expect(reached.toSorted()).toEqual(Object.keys(model.landmarks).toSorted());
  expect(visited).toBe(states);
}
