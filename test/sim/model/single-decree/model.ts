/** The single-decree model for the explorer. `state.ts` describes its scope. */
import type { Model } from "../explorer.ts";
import { Canonical } from "./canonical.ts";
import { Shell } from "./shell.ts";
import { earlyLandmarks, invariants, landmarks, realRoles, type Budgets, type Roles, type State } from "./state.ts";

export function singleDecree(budgets: Budgets, roles: Roles = realRoles): Model<State> {
  const canonical = new Canonical();
  const shell = new Shell(budgets, roles, canonical);
  return {
    initial: shell.initial(),
    successors: (state) => shell.successors(state),
    canonical: (state) => canonical.textOf(state),
    invariants,
    landmarks: budgets.early.some((count) => count > 0) ? { ...landmarks, ...earlyLandmarks } : landmarks,
  };
}
