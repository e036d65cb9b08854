/**
 * `/v1/catalog/register` and `/v1/catalog/deregister`: nodes with any name, their instances, and checks whose status is
 * part of the request. Validates everything before it writes anything.
 */
import {
  agentNode,
  checkName,
  instanceName,
  isMaintenanceName,
  nodeKey,
  nodeName,
  nodeNameRule,
  sameNode,
} from "../../../../src/services/keys.ts";
import { decodeNode, nodeRecord } from "../../../../src/services/records.ts";
import { isRejected } from "../../../../src/services/validation.ts";
import type {
  CheckName,
  InstanceName,
  InstanceView,
  NodeName,
  NodeRecord,
  Registration,
} from "../../../../src/services/model.ts";
import { read } from "../../../replica-client/reads.ts";
import { deregisterNode, deregisterNodeCheck, existed, putNode } from "../../../features/services/services.ts";
import { endLeftovers } from "../../../features/services/leftover-maintenance.ts";
import type { RequestContext } from "../../../context.ts";
import { asPartialFailure } from "../../../http/responses/problems.ts";
import { endSessionsOf } from "../kv/session-ending.ts";
import { defaultsOf } from "./defaults.ts";
import { warningHeaders, type Call } from "../call.ts";
import { ConsulError, otherDatacenter } from "../errors.ts";
import type { Fields } from "../json.ts";
import { LookupReads } from "./lookup-reads.ts";
import { allNodesOf } from "./lookups.ts";
import { catalogCheckOf, refuseDuplicates, serviceOf, type NewCheck, type NewService } from "./register-body.ts";
import {
  changeChecks,
  demandChecks,
  demandChecksById,
  instanceNow,
  instanceToChange,
  machineOf,
  needsOfChecks,
  needsOfChecksById,
  registrationIn,
  removeOne,
  retryOnConflict,
  withChecks,
} from "./registering.ts";
import { requirePermissions } from "../../../http/permissions/permit.ts";
import { needsOfChangeById, onService, onStored } from "../../../features/services/permissions.ts";
import type { Need } from "../../../../src/tokens/needs.ts";

interface CatalogRequest {
  readonly node: NodeName;
  /** Null: the node is not changed. */
  readonly record: NodeRecord | null;
  readonly service: NewService | null;
  readonly checks: readonly { readonly instance: InstanceName | null; readonly check: NewCheck }[];
}

async function registerIn(call: Call) {
  const from = await call.members();
  return { from, requested: parseCatalogRequest(from, call) };
}

const checksOfNode = ({ checks }: CatalogRequest): readonly NewCheck[] =>
  checks.filter(({ instance }) => instance === null).map(({ check }) => check);

export async function needsOfRegister(call: Call): Promise<readonly Need[]> {
  const { requested } = await call.parsed(registerIn);
  const { record, service, checks } = requested;
  const ofNode = checksOfNode(requested);
  const byId = checks.filter(({ instance }) => instance !== null && instance !== service?.ref.instance);
  return [
    ...(record !== null || ofNode.length > 0 ? needsOfChecks(null, ofNode) : []),
    ...(service === null ? [] : needsOfChecks(service.ref, service.checks)),
    ...needsOfChecksById(byId.map(({ check }) => check)),
  ];
}

export async function register(call: Call): Promise<Response> {
  const { context } = call;
  const { from, requested } = await call.parsed(registerIn);
  const { node, service, checks } = requested;
  const ofNode = checksOfNode(requested);
  if (ofNode.length > 0) await demandChecks(context, null, ofNode);
  if (service !== null) await demandChecks(context, service.ref, service.checks);
  // The agent's own node counts as registered even without a stored record. Its record is then written now.
  const record = requested.record ?? (sameNode(node, call.agent) ? ((await machineOf(call)).record ?? null) : null);
  if (record === null) await requireNode(context, node);
  const own = service?.ref.instance ?? null;
  const others = Map.groupBy(
    checks.filter(({ instance }) => instance !== null && instance !== own),
    ({ instance }) => instance,
  );
  if (record === null && service === null && checks.length === 0) return call.json(true);
  await retryOnConflict(async () => {
    const registrations: Registration[] = [];
    for (const [instance, sent] of others) {
      const [other, added] = [await requireInstance(context, node, instance), sent.map(({ check }) => check)];
      await demandChecksById(context, other, added);
      registrations.push(withChecks(other, added));
    }
    // `registrationIn` may move the instance to another service, so all other permissions are checked before it.
    if (service !== null) {
      const existing = await instanceToChange(context, node, service.ref.instance);
      registrations.unshift(await registrationIn(context, service, existing, true));
    }
    // The node's former name is removed only here, after validation, so that an invalid request removes nothing.
    if (record !== null) await removeFormerName(context, record);
    await putNode(context, { node, record, checks: ofNode, registrations });
  });
  return call.json(true, { headers: warningHeaders(from.warnings) });
}

/**
 * Removes the node that has the same ID under another name. A machine that is reinstalled under a new name keeps its
 * ID, and its former node would otherwise stay with dead services.
 */
async function removeFormerName(context: RequestContext, { name, id }: NodeRecord): Promise<void> {
  if (id === "") return;
  const isSame = (node: NodeRecord): boolean => node.id.toLowerCase() === id.toLowerCase();
  const { result } = await read(context, { type: "linearizable" }, { type: "get", key: nodeKey(name) }, "entry");
  const known = result.entry === null ? null : decodeNode(result.entry.value);
  if (known !== null && isSame(known)) return;
  const nodes = await allNodesOf(new LookupReads(context, { type: "linearizable" }));
  const former = nodes.find((node) => isSame(node) && !sameNode(node.name, name));
  if (former !== undefined) await removeNode(context, former.name);
}

function parseCatalogRequest(from: Fields, call: Call): CatalogRequest {
  const node = nodeNamed(from);
  refuseDatacenter(from, call);
  const address = from.text("Address") ?? "";
  const skip = from.flag("SkipNodeUpdate") ?? false;
  const input = {
    name: node,
    id: from.text("ID") ?? "",
    address,
    taggedAddresses: from.textMap("TaggedAddresses") ?? {},
    meta: from.textMap("NodeMeta") ?? {},
  };
  const record = skip ? null : nodeRecord(input);
  if (record !== null && address === "") {
    throw from.missing("Address", "Must provide address if SkipNodeUpdate is not set");
  }
  if (record !== null && isRejected(record)) throw new ConsulError(400, `Invalid node: ${record.reason}`);
  const sentService = from.object("Service");
  const defaults = { ...defaultsOf(call), node, address: "" };
  const service = sentService === undefined ? null : serviceOf(sentService, "Service", defaults);
  const single = from.object("Check");
  const sent = [...(single === undefined ? [] : [single]), ...(from.objects("Checks") ?? [])];
  const checks = sent.map((one) => catalogCheckOf(one, node));
  from.ignore("Namespace", "Partition", "EnterpriseMeta", "WriteRequest", "RaftIndex", "PeerName", "Locality");
  from.end();
  const own = checks.filter(({ instance }) => instance !== null && instance === service?.ref.instance);
  const all = service === null ? null : { ...service, checks: [...service.checks, ...own.map(({ check }) => check)] };
  refuseDuplicates(checks.map(({ check }) => check));
  if (all !== null) refuseDuplicates(all.checks);
  return { node, record, service: all, checks };
}

function nodeNamed(from: Fields): NodeName {
  const text = from.text("Node") ?? "";
  if (text === "") throw from.missing("Node", "Must provide node");
  const node = nodeName(text);
  if (node !== null) return node;
  throw new ConsulError(400, `Invalid node name ${JSON.stringify(text.slice(0, 80))}: ${nodeNameRule}`);
}

function refuseDatacenter(from: Fields, { datacenter }: Call): void {
  const named = from.text("Datacenter") ?? "";
  if (named !== "" && named.toLowerCase() !== datacenter) throw otherDatacenter(datacenter);
}

async function requireNode(context: RequestContext, node: NodeName): Promise<void> {
  const { result } = await read(context, { type: "linearizable" }, { type: "node", node }, "node");
  if (result.node === null) throw new ConsulError(500, "Missing node registration");
}

async function requireInstance(
  context: RequestContext,
  node: NodeName,
  instance: InstanceName | null,
): Promise<InstanceView> {
  const found = instance === null ? null : await instanceToChange(context, node, instance);
  if (found === null) throw new ConsulError(500, "Missing service registration");
  return found;
}

// --- deregister ---

async function deregisterIn(call: Call) {
  const from = await call.members();
  const node = nodeNamed(from);
  refuseDatacenter(from, call);
  const [service, check] = [from.text("ServiceID") ?? "", from.text("CheckID") ?? ""];
  from.ignore("Address", "Namespace", "Partition", "EnterpriseMeta", "WriteRequest", "PeerName");
  from.end();
  return { node, service, check };
}

export async function needsOfDeregister(call: Call): Promise<readonly Need[]> {
  const { service, check } = await call.parsed(deregisterIn);
  return service === "" && check === "" ? [onService("services:write", null)] : needsOfChangeById;
}

export async function deregister(call: Call): Promise<Response> {
  const { context } = call;
  const { node, service, check } = await call.parsed(deregisterIn);
  // In Consul's order: a service before a check, and both before the node.
  if (service !== "") await removeInstance(context, node, instanceName(service));
  else if (check !== "") await removeCheckOf(context, node, checkName(check));
  else if (sameNode(node, agentNode)) {
    const why = "stands for the agent: name a ServiceID or a CheckID";
    throw new ConsulError(400, `the node ${JSON.stringify(agentNode)} ${why}`);
  } else await removeNode(context, node);
  return call.json(true);
}

/** Ends the node's sessions first. So after a failure the node still exists, which shows that a retry is needed. */
async function removeNode(context: RequestContext, node: NodeName): Promise<void> {
  const ended = await endSessionsOf(context, node);
  await deregisterNode(context, node).catch((error: unknown) => {
    throw ended === 0 ? error : asPartialFailure(error);
  });
  await endLeftovers(context, node, null).catch((error: unknown) => {
    throw asPartialFailure(error);
  });
}

/** An instance that does not exist counts as removed. */
async function removeInstance(context: RequestContext, node: NodeName, instance: InstanceName | null): Promise<void> {
  const found = instance === null ? null : await instanceToChange(context, node, instance);
  if (found !== null) await removeOne(context, found);
  else if (instance !== null) await endLeftovers(context, node, instance);
}

/**
 * @param unlessOf the check is kept if it belongs to this instance, or, with null, to the node.
 * @returns whether the check was removed.
 */
export async function removeCheckOf(
  context: RequestContext,
  node: NodeName,
  check: CheckName | null,
  unlessOf?: InstanceName | null,
): Promise<boolean> {
  if (check === null) return false;
  const { result } = await read(context, { type: "linearizable" }, { type: "check", node, check }, "check");
  if (result.check === null || result.check.instance === unlessOf) return false;
  requirePermissions(context, [onStored(context, "services:write", result.check.service)]);
  if (result.check.instance === null) return existed((await deregisterNodeCheck(context, node, check)).outcome);
  // Maintenance is shown as a check, but is not one of the instance's registered checks, so it is not removed here.
  const of = isMaintenanceName(check) ? null : await instanceNow(context, node, result.check.instance);
  return of !== null && changeChecks(context, withChecks(of, [], [check]));
}
