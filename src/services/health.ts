/**
 * The rules by which checks give an instance its health. Pure.
 *
 * An instance has the worst status of its own checks and its node's checks, and is passing without any. A check gets
 * its status in one of three ways:
 * - Usually its last result is stored, as its "state".
 * - A check without a stored state is critical. That is how a ttl check fails: its state is deleted when its ttl ends.
 * - An alias check copies the status of its target, which is another instance or a node.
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

const bestToWorst: readonly CheckStatus[] = ["passing", "warning", "critical"];

export const worstOf = (statuses: Iterable<CheckStatus>): CheckStatus =>
  bestToWorst[Math.max(0, ...[...statuses].map((status) => bestToWorst.indexOf(status)))] ?? "critical";

export interface StoredState extends CheckState {
  readonly createRevision: Revision;
  readonly modRevision: Revision;
}

export type Revisions = Pick<StoredState, "createRevision" | "modRevision">;

/** Callers pass a whole entry of the store. Only the revisions are copied, so that a cache does not keep its value. */
export const revisionsOf = ({ createRevision, modRevision }: Revisions): Revisions => ({ createRevision, modRevision });

/** The state of a ttl check that its owner has not renewed in time. */
export const expiredState: CheckState = { status: "critical", output: "TTL expired" };

/** The state of a check for which nothing is stored. */
const missingState = (kind: CheckDefinition["kind"]): CheckState =>
  kind === "ttl" ? expiredState : { status: "critical", output: "" };

/**
 * An alias check names its target by node and instance, without a service. An API token that may read only some
 * services could use it to learn the health of any other. So its alias is "pinned" to one service, and a target in
 * another service counts as missing (SPEC Z31).
 *
 * An alias check has no result of its own to store. So its state holds the pin: this text, then the service's name.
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

/** A check that nothing runs. Its state changes only when it is written. */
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

/**
 * Whether the Checker, the Durable Object that runs health checks, has work with this one. It runs `http` and `tcp`
 * checks. It also removes an instance whose check has failed for `deregisterAfterMs`, unless that is a ttl check.
 */
export const needsChecker = ({ kind, deregisterAfterMs }: CheckDefinition): boolean =>
  kind === "http" || kind === "tcp" || (kind !== "ttl" && deregisterAfterMs !== null);

/** Whether a lookup for `health` includes instances with this status. */
export const matchesHealth = (status: CheckStatus, health: Lookup["health"]): boolean =>
  health === "any" || status === "passing" || (health === "healthy" && status === "warning");

/** Whether the health of an instance depends on keys other than its own and its node's. */
export const hasAlias = ({ states, nodeStates }: Pick<InstanceView, "states" | "nodeStates">): boolean =>
  states.some(isAlias) || nodeStates.some(isAlias);

export const isAlias = ({ definition }: Pick<CheckView, "definition">): boolean => definition.kind === "alias";
