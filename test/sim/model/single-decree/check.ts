/** Declares the tests of single-decree models, with their numbers of states and their landmarks. */
import { expect, test } from "vitest";
import { explore } from "../explorer.ts";
import { singleDecree } from "./model.ts";
import { noBudgets, unlimited, type Budgets } from "./state.ts";

export interface Pinned {
  readonly title: string;
  readonly budgets: Partial<Budgets>;
  readonly states: number;
  /** Landmarks that these budgets cannot reach. */
  readonly absent?: readonly string[];
}

export const atOnce = { answers: "at-once", duplications: unlimited } as const;

export function checkAgreement(models: readonly Pinned[]): void {
  for (const { title, budgets, states, absent = [] } of models) {
    test(`[C2] agreement in every state: ${title}`, () => {
      const model = singleDecree({ ...noBudgets, ...budgets });
      const found = explore(model);
      console.log(`model: ${title}: ${found.states} states, ${found.transitions} steps, depth ${found.depth}`);
      expect(found.violation).toBeNull();
      expect(found.states).toBe(states);
      const missed = Object.keys(model.landmarks).filter((name) => !found.reached.includes(name));
      expect(missed.toSorted()).toEqual([...absent].toSorted());
    });
  }
}
