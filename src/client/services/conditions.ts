/** Sorts and counts the instances of a service for an operator. The console and the command share it. Pure. */
import type { InstanceJson } from "../json-types.ts";

/** Worst first. An instance in maintenance has the status `critical`, but nobody has to find out why. */
export const conditions = ["critical", "warning", "maintenance", "passing"] as const;

export type Condition = (typeof conditions)[number];

type Checked = Pick<InstanceJson, "status" | "suspect"> & Partial<Pick<InstanceJson, "checks" | "nodeChecks">>;

export function conditionOf({ status, checks = [], nodeChecks = [] }: Checked): Condition {
  const isInMaintenance = [...checks, ...nodeChecks].some(
    (check) => check.status === "critical" && /^_(service|node)_maintenance/.test(check.id),
  );
  return isInMaintenance ? "maintenance" : status;
}

/** Within one condition, the instances that have missed a renewal come first. The others keep their order. */
export function worstFirst<One extends Checked>(instances: readonly One[]): readonly One[] {
  return conditions.flatMap((condition) => {
    const same = instances.filter((one) => conditionOf(one) === condition);
    return [...same.filter(({ suspect }) => suspect), ...same.filter(({ suspect }) => !suspect)];
  });
}

export const countWith = (instances: readonly Checked[], condition: Condition): number =>
  instances.filter((one) => conditionOf(one) === condition).length;
