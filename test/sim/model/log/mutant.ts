/** A mutant of the log's model: the production code with one deliberate bug, which the model checker must find. */
import { explore, type Exploration } from "../explorer.ts";
import { logModel, realRoles, type InvariantName } from "./model.ts";
import { noBudgets, type Budgets } from "./bounds.ts";
import type { Roles } from "./roles.ts";

export interface LogMutant {
  readonly name: string;
  /** The rule of SPEC.md that it violates. */
  readonly rule: string;
  /** The invariant that the shortest failing trace violates. */
  readonly firstBreaks: InvariantName;
  /** Explores until the first violation, which has a shortest trace. */
  readonly run: () => Exploration;
}

/** @param budgets the smallest budgets that expose the bug. */
export function logMutant(
  name: string,
  rule: string,
  firstBreaks: InvariantName,
  budgets: Partial<Budgets>,
  broken: Partial<Roles>,
): LogMutant {
  const run = (): Exploration => explore(logModel({ ...noBudgets, ...budgets }, { ...realRoles, ...broken }));
  return { name, rule, firstBreaks, run };
}
