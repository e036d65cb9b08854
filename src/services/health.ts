/**
 * Health: combines check states. An instance has the worst status of its own checks and its node's checks, and is
 * passing without any. A check without a stored state is critical: the state of a ttl check is deleted when its ttl
 * ends. Pure.
 */
import type { Revision } from "../support/brand.ts";
import { maintenanceCheck, nodeMaintenanceCheck } from "./keys.ts";
import type {
  CheckDefinition,
  CheckState,
  CheckStatus,
  CheckView,
  InstanceName,
  InstanceView,
  Lookup,
} from "./model.ts";

const order: readonly CheckStatus[] = ["passing", "warning", "critical"];

export const worstOf = (statuses: Iterable<CheckStatus>): CheckStatus =>
  order[Math.max(0, ...[...statuses].map((status) => order.indexOf(status)))] ?? "critical";

export interface StoredState extends CheckState {
  readonly createRevision: Revision;
  readonly modRevision: Revision;
}

export type Revisions = Pick<StoredState, "createRevision" | "modRevision">;

/** Copies the revisions alone, so that a cached service does not keep the bytes of its entries. */
export const revisionsOf = ({ createRevision, modRevision }: Revisions): Revisions => ({ createRevision, modRevision });

/** The state of a ttl check that its owner has not renewed in time. */
export const expiredState: CheckState = { status: "critical", output: "TTL expired" };

/** The state of a check for which nothing is stored. */
const missingState = (kind: CheckDefinition["kind"]): CheckState =>
  kind === "ttl" ? expiredState : { status: "critical", output: "" };

/**
 * An alias check copies the status of another instance, so it needs no state of its own. Its state can instead store a
 * pin: the name of the service that this other instance must belong to (SPEC Z31). The output then begins with this
 * text.
 */
const pinMark = "\0service ";
export const pinnedTo = (service: string): CheckState => ({ status: "critical", output: `${pinMark}${service}` });
export const pinOf = (state: CheckState | undefined): string | null =>
  state?.output.startsWith(pinMark) === true ? state.output.slice(pinMark.length) : null;

export const missingTarget: CheckState = { status: "critical", output: "its target does not exist" };

/** Returns the statuses of an alias's target, or null if the target does not exist, or is not in the pinned service. */
export type AliasTarget = (
  alias: Extract<CheckDefinition, { readonly kind: "alias" }>,
  pin: string | null,
) => readonly CheckStatus[] | null;

/** A check with its current state. @param own the revisions of its instance or node, used if no state is stored. */
export function viewOf(
  definition: CheckDefinition,
  stored: StoredState | undefined,
  own: Revisions,
  target: AliasTarget,
): CheckView {
  const { createRevision, modRevision } = stored ?? own;
  const state =
    definition.kind === "alias"
      ? aliasState(target(definition, pinOf(stored)))
      : (stored ?? missingState(definition.kind));
  return { definition, status: state.status, output: state.output, createRevision, modRevision };
}

function aliasState(statuses: readonly CheckStatus[] | null): CheckState {
  if (statuses === null) return missingTarget;
  const status = worstOf(statuses);
  return { status, output: `its target is ${status}` };
}

const plain = (check: CheckDefinition["check"], name: string): CheckDefinition => ({
  kind: "plain",
  check,
  name,
  notes: "",
  deregisterAfterMs: null,
});

/** The check of an instance in maintenance. It is never registered, and exists as long as its state is stored. */
export const maintenance = (instance: InstanceName): CheckDefinition =>
  plain(maintenanceCheck(instance), "Service Maintenance Mode");

export const nodeMaintenance: CheckDefinition = plain(nodeMaintenanceCheck, "Node Maintenance Mode");

/** Whether the instance, or its node, is in maintenance. */
export const isInMaintenance = ({ states, nodeStates }: InstanceView): boolean =>
  [...states, ...nodeStates].some(
    ({ definition, status }) => status === "critical" && /^_(service|node)_maintenance/.test(definition.check),
  );

/** Whether the Checker, which runs health checks, must run this one, or remove its instance after a long failure. */
export const needsChecker = ({ kind, deregisterAfterMs }: CheckDefinition): boolean =>
  kind === "http" || kind === "tcp" || (kind !== "ttl" && deregisterAfterMs !== null);

/** Whether a lookup for `health` includes instances with this status. */
export const matchesHealth = (status: CheckStatus, health: Lookup["health"]): boolean =>
  health === "any" || status === "passing" || (health === "healthy" && status === "warning");

/** Whether the health of an instance depends on keys other than its own and its node's. */
export const hasAlias = ({ states, nodeStates }: Pick<InstanceView, "states" | "nodeStates">): boolean =>
  states.some(isAlias) || nodeStates.some(isAlias);

export const isAlias = ({ definition }: Pick<CheckView, "definition">): boolean => definition.kind === "alias";
