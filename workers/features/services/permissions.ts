/** The permissions for changing services. An instance or check that is named by id needs those of its service (Z23). */
import { onAll, onName, onStoredNames, somewhere, type Need } from "../../../src/tokens/needs.ts";
import { sameNode } from "../../../src/services/keys.ts";
import type { CheckDefinition, InstanceRef, NodeName, ServiceName } from "../../../src/services/model.ts";
import type { RequestContext } from "../../context.ts";
import { requirePermissions, may } from "../../http/permissions/permit.ts";
import { read } from "../../replica-client/reads.ts";

type ServiceAction = "services:read" | "services:write" | "services:check";

/** @param service null for a node and its checks, which concern all services. */
export const onService = (action: ServiceAction, service: ServiceName | null): Need =>
  service === null ? onAll(action) : onName(action, service);

/** The permission for a service that was found by an id. A refusal hides the service's name from the API token. */
export const onStored = (context: RequestContext, action: ServiceAction, service: ServiceName | null): Need =>
  onService(action, may(context, onService(action, service)) ? service : null);

/** Whether the check calls an address or starts a program. For a ttl check with a probe, `synod check` does that. */
export const hasTarget = (check: CheckDefinition): boolean =>
  check.kind === "http" || check.kind === "tcp" || (check.kind === "ttl" && check.probe !== undefined);

/** The permissions of a registration that follow from the request alone. @param service null for a node. */
export const needsOfRegistering = (
  service: ServiceName | null,
  checks: readonly CheckDefinition[],
): readonly Need[] => [
  onService("services:write", service),
  ...(checks.some(hasTarget) ? [onService("services:check", service)] : []),
];

/** The permissions of a request that names an instance or check by id. Its handler must also use `onStored`. */
export const needsOfChangeById: readonly Need[] = [somewhere("services:write"), onStoredNames("services:write")];

export const needsOfAliases = (checks: readonly CheckDefinition[]): readonly Need[] =>
  checks.some(({ kind }) => kind === "alias") ? [onStoredNames("services:read")] : [];

/** Whether the instance's check ids can collide: `service:db:1` is the check of `db:1`, and the first check of `db`. */
const mayShareIds = ({ instance }: InstanceRef): boolean => /:\d+$/.test(instance);

/** The permissions to register an instance in Synod's own API, with those that `demandReferences` checks later. */
export const needsOfInstance = (of: InstanceRef, checks: readonly CheckDefinition[]): readonly Need[] => [
  ...needsOfRegistering(of.service, checks),
  ...needsOfAliases(checks),
  ...(checks.length > 0 && mayShareIds(of) ? [onStoredNames("services:write")] : []),
];

const now = { type: "linearizable" } as const;

/**
 * An alias check shows its target's status, so it needs `read` on the target's service, or on all without a target.
 * @param of the instance that has the checks, or null for a node. @throws {Problem} `forbidden`.
 */
export async function demandAliases(
  context: RequestContext,
  of: InstanceRef | null,
  checks: readonly CheckDefinition[],
): Promise<void> {
  if (may(context, onAll("services:read"))) return;
  const serviceOf = async ({ node, instance }: Extract<CheckDefinition, { kind: "alias" }>) => {
    if (instance === null) return null;
    if (of?.instance === instance && sameNode(of.node, node)) return of.service;
    return (
      (await read(context, now, { type: "instance", node, instance }, "instance")).result.instance?.service ?? null
    );
  };
  const services = await Promise.all(checks.filter((check) => check.kind === "alias").map(serviceOf));
  requirePermissions(
    context,
    services.map((service) => onStored(context, "services:read", service)),
  );
}

/**
 * Consul's API finds a check by its id, so a new check with a used id would get another service's reports.
 * @throws {Problem} `forbidden` if an id belongs to a service that the API token may not write.
 */
export async function demandCheckIds(
  context: RequestContext,
  node: NodeName,
  checks: readonly CheckDefinition[],
): Promise<void> {
  if (may(context, onAll("services:write"))) return;
  const reads = await Promise.all(
    checks.map(async ({ check }) => read(context, now, { type: "check", node, check }, "check")),
  );
  const owners = reads.flatMap(({ result }) => result.check ?? []);
  requirePermissions(
    context,
    owners.map(({ service }) => onStored(context, "services:write", service)),
  );
}

/** Checks the permissions on alias targets and shared check ids, for Synod's own API. @throws {Problem} `forbidden`. */
export async function demandReferences(
  context: RequestContext,
  of: InstanceRef,
  checks: readonly CheckDefinition[],
): Promise<void> {
  await demandAliases(context, of, checks);
  if (mayShareIds(of)) await demandCheckIds(context, of.node, checks);
}
