/** Declares a test that compares the reduced model of the log with the unreduced one. */
import { expect, test } from "vitest";
import { explore } from "../explorer.ts";
import { noBudgets, type Budgets } from "./bounds.ts";
import { logModel, outsideOf } from "./model.ts";

/** @returns the externally visible parts of all states, and the number of states explored. */
function seenFromOutside(budgets: Budgets): { readonly states: number; readonly outside: ReadonlySet<string> } {
  const outside = new Set<string>();
  const model = logModel(budgets);
  const { states, violation } = explore({
    ...model,
    canonical(state) {
      outside.add(outsideOf(state));
      return model.canonical(state);
    },
  });
  expect(violation).toBeNull();
  return { states, outside };
}

export function checkReduction(budgets: Partial<Budgets>): void {
  test(`the reduction hides nothing: ${JSON.stringify(budgets)}`, () => {
    const reduced = seenFromOutside({ ...noBudgets, ...budgets });
    const whole = seenFromOutside({ ...noBudgets, ...budgets, readingIsAStep: true });
    console.log(`model: ${reduced.states} states stand for ${whole.states}, ${whole.outside.size} seen from outside`);
    expect(whole.states).toBeGreaterThan(3 * reduced.states);
    expect(whole.outside).toEqual(reduced.outside);
  });
}
