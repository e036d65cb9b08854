/** A mutant: the production functions with one deliberate bug, which the model checker must find. */
import { noBudgets, realRoles, unlimited } from "../single-decree/state.ts";
import type { Budgets, InvariantName, Roles } from "../single-decree/state.ts";

export interface Mutant {
  readonly name: string;
  /** The rule of SPEC.md that it violates. */
  readonly rule: string;
  readonly roles: Roles;
  /** The smallest budgets that expose the bug. */
  readonly budgets: Budgets;
  /** The invariant that the shortest failing trace violates. */
  readonly firstBreaks: InvariantName;
}

export function mutant(
  name: string,
  rule: string,
  firstBreaks: InvariantName,
  broken: Partial<Roles>,
  budgets: Partial<Budgets> = {},
): Mutant {
  return {
    name,
    rule,
    firstBreaks,
    roles: { ...realRoles, ...broken },
    budgets: { ...noBudgets, answers: "at-once", duplications: unlimited, ...budgets },
  };
}
