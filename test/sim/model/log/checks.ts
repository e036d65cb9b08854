/** Shared tests for models of the log: they check the number of states, the reached landmarks and the mutants. */
import { afterAll, expect, test } from "vitest";
import { explore } from "../explorer.ts";
import { logModel } from "./model.ts";
import { noBudgets, type Budgets } from "./bounds.ts";
import type { LogMutant } from "./mutant.ts";

export interface Pinned {
  readonly title: string;
  readonly budgets: Partial<Budgets>;
  readonly states: number;
  /** Exactly the landmarks that these budgets reach. */
  readonly reached: readonly string[];
}

const large = process.env["SYNOD_MODEL"] === "large";
const mostStates = 50_000_000;

export function checkModels(claim: string, models: readonly Pinned[], largeModels: readonly Pinned[]): void {
  for (const { title, budgets, states, reached } of large ? [...models, ...largeModels] : models) {
    test(`${claim}: ${title}`, () => {
      const began = performance.now();
      const found = explore(logModel({ ...noBudgets, ...budgets }), mostStates);
      const seconds = ((performance.now() - began) / 1000).toFixed(1);
      console.log(
        `model: ${title}: ${found.states} states, ${found.transitions} steps, depth ${found.depth}, ${seconds} s`,
      );
      expect(found.violation).toBeNull();
      expect(found.states).toBe(states);
      expect(found.reached.toSorted()).toEqual([...reached].toSorted());
    });
  }
}

export function checkMutants(model: string, mutants: readonly LogMutant[]): void {
  const table: string[] = [];
  for (const { name, rule, firstBreaks, run } of mutants) {
    test(`${model} catches the mutant that ${name} (${rule})`, () => {
      const { states, violation } = run();
      expect(violation?.invariant).toBe(firstBreaks);
      expect(violation?.trace).not.toEqual([]);
      const cost = `${states} states, ${violation?.trace.length ?? 0} steps`;
      table.push([name.padEnd(42), rule.padEnd(8), firstBreaks.padEnd(54), cost.padStart(23)].join(" "));
    });
  }
  afterAll(() => console.log(table.join("\n")));
}
