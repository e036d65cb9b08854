/** Declares the tests in which the single-decree model must catch its mutants. */
import { afterAll, expect, test } from "vitest";
import { explore, type Exploration } from "../explorer.ts";
import type { Mutant } from "../mutants/mutant.ts";
import { singleDecree } from "./model.ts";
import { invariants } from "./state.ts";

/** This mutant takes longer than all others together. */
export const isCostly = ({ name }: Mutant): boolean => name === "adopts after an early value";

const cost = ({ states, violation }: Exploration): string =>
  `${states} states, ${violation?.trace.length ?? 0} steps`.padStart(24);

export function checkMutants(mutants: readonly Mutant[]): void {
  const table: string[] = [];

  for (const { name, rule, roles, budgets, firstBreaks } of mutants) {
    test(`the model catches the mutant that ${name} (${rule})`, () => {
      const first = explore(singleDecree(budgets, roles));
      expect(first.violation?.invariant).toBe(firstBreaks);
      expect(first.violation?.trace).not.toEqual([]);

      // Checking only agreement shows that the bug breaks safety within these budgets.
      const alone = { "C2 agreement": invariants["C2 agreement"] };
      const last = firstBreaks in alone ? first : explore({ ...singleDecree(budgets, roles), invariants: alone });
      expect(last.violation?.invariant).toBe("C2 agreement");
      table.push([name.padEnd(34), firstBreaks.padEnd(38), cost(first), cost(last)].join(" "));
    });
  }

  afterAll(() => {
    const head = ["mutant".padEnd(34), "first invariant broken".padEnd(38), "until then", "until two are chosen"];
    console.log([head.map((title, i) => (i < 2 ? title : title.padStart(24))).join(" "), ...table].join("\n"));
  });
}
