/**
 * Converts Consul's requests to registrations, for the agent's and the catalog's endpoints. Consul stores checks separately, but
 * the registry stores them with their instance. So a request about a check is a registration that keeps everything else.
 */
import { agentNode, nodeKey, sameNode } from "../../../../src/services/keys.ts";
import { recordAfter } from "../../../../src/services/register.ts";
import { isRejected } from "../../../../src/services/validation.ts";
import { revision } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import type {
  CheckDefinition,
  CheckName,
  InstanceName,
  InstanceRef,
  InstanceView,
  NodeName,
  NodeRecord,
  NodeView,
  Registration,
} from "../../../../src/services/model.ts";
import { Problem } from "../../../http/responses/problems.ts";
import { read } from "../../../replica-client/reads.ts";
import { onlyResult } from "../../../features/services/changes.ts";
import { armCheckers, checkerUnavailable } from "../../../features/services/checkers.ts";
import { moveInstance } from "../../../features/services/moves.ts";
import { announced } from "../../../features/services/registering.ts";
import { applyTasks, putNode } from "../../../features/services/services.ts";
import type { RequestContext } from "../../../context.ts";
import type { Call } from "../call.ts";
import { ConsulError } from "../errors.ts";
import { callerOf, type NewCheck, type NewService } from "./register-body.ts";
import { requirePermissions } from "../../../http/permissions/permit.ts";
import {
  demandAliases,
  demandCheckIds,
  hasTarget,
  needsOfAliases,
  needsOfChangeById,
  needsOfRegistering,
  onStored,
} from "../../../features/services/permissions.ts";
import { onStoredNames, type Need } from "../../../../src/tokens/needs.ts";

/** The instance with this id, whatever its service. */
export async function instanceNow(
  context: RequestContext,
  node: NodeName,
  instance: InstanceName,
): Promise<InstanceView | null> {
  const { result } = await read(context, { type: "linearizable" }, { type: "instance", node, instance }, "instance");
  return result.instance;
}

/** As `instanceNow`. @throws {Problem} unless the API token may write the service that has this id now. */
export async function instanceToChange(
  context: RequestContext,
  node: NodeName,
  instance: InstanceName,
): Promise<InstanceView | null> {
  const found = await instanceNow(context, node, instance);
  if (found !== null) requirePermissions(context, [onStored(context, "services:write", found.service)]);
  return found;
}

/** The permissions that follow from the request alone, without stored data. @param of null for the checks of a node. */
export function needsOfChecks(of: Pick<InstanceRef, "service"> | null, sent: readonly NewCheck[]): readonly Need[] {
  const checks = sent.map(({ definition }) => definition);
  // An instance keeps its stored checks. If its address changes, `registrationIn` demands `services:check` for them.
  const ofKept = of === null ? [] : [onStoredNames("services:check")];
  return [...needsOfRegistering(of?.service ?? null, checks), ...needsOfStoredChecks(checks), ...ofKept];
}

/** The permissions for checks whose instance the request names only by its id. */
export const needsOfChecksById = (sent: readonly NewCheck[]): readonly Need[] => {
  const checks = sent.map(({ definition }) => definition);
  return [
    ...needsOfChangeById,
    ...needsOfStoredChecks(checks),
    ...(checks.some(hasTarget) ? [onStoredNames("services:check")] : []),
  ];
};

const needsOfStoredChecks = (checks: readonly CheckDefinition[]): readonly Need[] => [
  onStoredNames("services:write"),
  ...needsOfAliases(checks),
];

/**
 * Checks the permissions that depend on stored data. Call it before anything is written.
 * @param of null for the checks of a node. @throws {Problem} `forbidden`.
 */
export async function demandChecks(
  context: RequestContext,
  of: InstanceRef | null,
  sent: readonly NewCheck[],
): Promise<void> {
  const checks = sent.map(({ definition }) => definition);
  await demandAliases(context, of, checks);
  if (of !== null) await demandCheckIds(context, of.node, checks);
}

/** As `demandChecks`, for an instance that was found by its id. The request does not name its service. */
export async function demandChecksById(
  context: RequestContext,
  of: InstanceRef,
  sent: readonly NewCheck[],
): Promise<void> {
  const checks = sent.map(({ definition }) => definition);
  requirePermissions(context, needsOfRegistering(of.service, checks));
  await demandChecks(context, of, sent);
}

/**
 * Registers an instance at an agent. @param keepsChecks whether stored checks that the request omits are kept.
 * @returns the instance as it was before.
 */
export async function registerService(
  call: Call,
  sent: NewService,
  keepsChecks: boolean,
): Promise<InstanceView | null> {
  const { context } = call;
  await demandChecks(context, sent.ref, sent.checks);
  return retryOnConflict(async () => {
    const existing = await instanceToChange(context, sent.ref.node, sent.ref.instance);
    const machine = await machineOf(call);
    await putNode(context, { ...machine, registrations: [await registrationIn(context, sent, existing, keepsChecks)] });
    return existing;
  });
}

/** The node of this agent, with a record to write if none is stored yet. So the first registration creates the node. */
export async function machineOf(call: Call): Promise<{ node: NodeName; record?: NodeRecord }> {
  const { context, agent } = call;
  if (sameNode(agent, agentNode)) return { node: agent };
  const query = { type: "get", key: nodeKey(agent) } as const;
  const { result } = await read(context, { type: "linearizable" }, query, "entry");
  return result.entry === null ? { node: agent, record: ownNode(call) } : { node: agent };
}

/** The agent's node while it has no record. Clients read it before they register anything. */
export function ownNode({ agent, request }: Call): NodeView {
  const revisions = { createRevision: revision(1), modRevision: revision(1) };
  return { name: agent, id: "", address: callerOf(request.headers), taggedAddresses: {}, meta: {}, ...revisions };
}

/** Builds the registration. If the id belongs to another service, first moves the instance to this service. */
export async function registrationIn(
  context: RequestContext,
  { ref, record, checks, namesRegion }: NewService,
  existing: InstanceView | null,
  keepsChecks: boolean,
): Promise<Registration> {
  const registration = { ...registrationOf(ref, record, checks), keepsRegion: !namesRegion, keepsChecks };
  const after = recordAfter(existing, registration);
  if (isRejected(after)) {
    throw new ConsulError(
      400,
      `Invalid service: ${after.reason}; ?replace-existing-checks removes those that are not sent`,
    );
  }
  if (existing === null) return registration;
  // The kept checks run against the instance's address, so a new address or service needs the permissions for them.
  if (existing.address !== after.address || existing.service !== ref.service)
    requirePermissions(context, needsOfRegistering(ref.service, after.checks));
  if (existing.service === ref.service) return registration;
  // The Checkers, which run the health checks, are notified first: if that fails, the instance must not have moved.
  const silent = await armCheckers(context, announced(after));
  if (silent.size > 0) throw checkerUnavailable(silent);
  await moveInstance(context, existing, ref.service);
  return registration;
}

const registrationOf = (ref: InstanceRef, record: NewService["record"], sent: readonly NewCheck[]): Registration => ({
  ref,
  record: { ...record, checks: sent.map(({ definition }) => definition) },
  initial: Object.fromEntries(sent.map(({ definition, state }) => [definition.check, state])),
  stated: sent.filter(({ isStated }) => isStated).map(({ definition }) => definition.check),
  indexed: true,
});

/** Adds checks to an instance, replaces them, or drops them. */
export const withChecks = (
  of: InstanceView,
  sent: readonly NewCheck[],
  dropped: readonly CheckName[] = [],
): Registration => ({
  ...registrationOf(of, of, sent),
  keepsChecks: true,
  keepsSettings: true,
  dropped,
});

/** Applies a registration of `withChecks`. @returns false when the instance does not exist. */
export async function changeChecks(context: RequestContext, registration: Registration): Promise<boolean> {
  try {
    await retryOnConflict(async () => putNode(context, { node: registration.ref.node, registrations: [registration] }));
    return true;
  } catch (error) {
    if (error instanceof Problem && error.code === "instance-not-found") return false;
    throw error;
  }
}

/** Deregisters an instance. @throws {Problem} when the instance may still exist. */
export async function removeOne(context: RequestContext, found: InstanceView): Promise<void> {
  onlyResult(await applyTasks(context, [{ type: "deregister", ref: found }]));
}

/** @param attempt is repeated when another client has moved or changed the instance. */
export async function retryOnConflict<T>(attempt: () => Promise<T>): Promise<T> {
  for (let attempts = 0; attempts < limits.compat.consulMoveAttempts; attempts += 1) {
    try {
      return await attempt();
    } catch (error) {
      if (!(error instanceof Problem) || !["precondition-failed", "instance-elsewhere"].includes(error.code))
        throw error;
    }
  }
  throw new ConsulError(500, "too many others change this service at the same time: nothing was changed");
}
