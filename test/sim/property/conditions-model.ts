/** Conditions on one key and their outcomes, for the reference model of the store. */
import type { Condition, Outcome } from "../../../src/store/shared/command.ts";
import { revision } from "../../../src/support/brand.ts";
import type { ModelEntry } from "./transaction-model.ts";

export function holds(condition: Condition, current: ModelEntry | undefined): boolean {
  if (condition.type === "absent") return current === undefined;
  if (condition.type === "present") return current !== undefined;
  return condition.type === "always" || current?.mod === condition.modRevision;
}

export const failed = (current: ModelEntry | undefined): Outcome => ({
  type: "condition-failed",
  modRevision: current === undefined ? null : revision(current.mod),
});

export const putOutcome = (kept: ModelEntry | undefined, renewedOnly: boolean): Outcome => ({
  type: "put",
  revision: revision(kept?.mod ?? 0),
  version: kept?.version ?? 0,
  createRevision: revision(kept?.created ?? 0),
  renewedOnly,
});
