/**
 * Converts nodes, instances and checks to the JSON of Consul's API, and lists the fields that a filter expression may
 * select. Fields for features that Synod lacks, such as `Proxy`, have fixed values, because Consul's clients expect
 * them. No I/O.
 */
import { agentNode, maintenanceCheck, nodeMaintenanceCheck, sameNode } from "../../../../src/services/keys.ts";
import { isIpv4, isIpv6 } from "../../../../src/services/addresses.ts";
import type { LocatedCheck, CheckView, InstanceView, NodeView } from "../../../../src/services/model.ts";
import { asRegistered, outputOf } from "../../../../src/services/checks/probes.ts";
import { weightInUse } from "../../../../src/support/weights.ts";
import type { Field } from "./filter.ts";

export type Json = Readonly<Record<string, unknown>>;

/** Turns a list into the map that some endpoints return. */
export const byField = (all: readonly Json[], field: string): Readonly<Record<string, Json>> =>
  Object.fromEntries(all.map((one) => [String(one[field]), one] as const));

const noProxy = { Mode: "", MeshGateway: {}, Expose: {} };

const revisions = ({ createRevision, modRevision }: { createRevision: number; modRevision: number }) => ({
  CreateIndex: createRevision,
  ModifyIndex: modRevision,
});

export function nodeJson(node: NodeView, datacenter: string): Json {
  return {
    ID: node.id,
    Node: node.name,
    Address: node.address,
    Datacenter: datacenter,
    TaggedAddresses: node.taggedAddresses,
    Meta: node.meta,
    ...revisions(node),
  };
}

/** The tagged addresses, with those that Consul's agents derive from the address itself. */
function taggedAddresses({ address, port, taggedAddresses: own }: InstanceView): Json {
  const kind = isIpv4(address) ? "ipv4" : isIpv6(address) ? "ipv6" : null;
  const default_ = { Address: address, Port: port };
  return {
    ...(kind === null ? {} : { [`lan_${kind}`]: default_, [`wan_${kind}`]: default_ }),
    ...Object.fromEntries(Object.entries(own).map(([name, one]) => [name, { Address: one.address, Port: one.port }])),
  };
}

/** A proxy picks one of the two by the status. So a standby has 0 for both, whatever is stored. */
const weightsToJson = ({ weights }: InstanceView) => ({
  Passing: weightInUse({ status: "passing", weights }),
  Warning: weightInUse({ status: "warning", weights }),
});

/** The service's name as it was registered. */
const titleOf = ({ service, spelling }: Pick<InstanceView, "service" | "spelling">): string => spelling ?? service;

/** An instance without its node: in `/catalog/node` and `/health/service`. */
export function serviceJson(instance: InstanceView): Json {
  return {
    ID: instance.instance,
    Service: titleOf(instance),
    Tags: instance.tags,
    Address: instance.address,
    TaggedAddresses: taggedAddresses(instance),
    Meta: instance.meta,
    Port: instance.port,
    Weights: weightsToJson(instance),
    EnableTagOverride: instance.enableTagOverride,
    Proxy: noProxy,
    Connect: {},
    ...revisions(instance),
  };
}

/** An instance in the form of the agent's API. */
export function agentServiceJson(instance: InstanceView, datacenter: string): Json {
  return {
    ID: instance.instance,
    Service: titleOf(instance),
    Tags: instance.tags,
    Meta: instance.meta,
    Port: instance.port,
    Address: instance.address,
    TaggedAddresses: taggedAddresses(instance),
    Weights: weightsToJson(instance),
    EnableTagOverride: instance.enableTagOverride,
    Datacenter: datacenter,
  };
}

/** An instance with its node: in `/catalog/service`. */
export function catalogJson(instance: InstanceView, node: NodeView | null, datacenter: string): Json {
  return {
    ID: node?.id ?? "",
    Node: instance.node,
    Address: node?.address ?? instance.nodeAddress,
    Datacenter: datacenter,
    TaggedAddresses: node?.taggedAddresses ?? {},
    NodeMeta: node?.meta ?? {},
    ServiceKind: "",
    ServiceID: instance.instance,
    ServiceName: titleOf(instance),
    ServiceTags: instance.tags,
    ServiceAddress: instance.address,
    ServiceTaggedAddresses: taggedAddresses(instance),
    ServiceWeights: weightsToJson(instance),
    ServiceMeta: instance.meta,
    ServicePort: instance.port,
    ServiceSocketPath: "",
    ServiceEnableTagOverride: instance.enableTagOverride,
    ServiceProxy: noProxy,
    ServiceConnect: {},
    ...revisions(instance),
  };
}

const types: Readonly<Record<ReturnType<typeof asRegistered>["kind"], string>> = {
  ttl: "ttl",
  http: "http",
  tcp: "tcp",
  grpc: "grpc",
  command: "script",
  alias: "alias",
  plain: "",
};

const durationText = (ms: number): string => (ms % 1000 === 0 ? `${ms / 1000}s` : `${ms}ms`);

/** `spelling` is the service's name in the letter case in which the instance registered it, if known. */
type ListedCheck = Omit<LocatedCheck, "region"> & Pick<InstanceView, "spelling">;

export function checkJson({ node, service, spelling, instance, tags, view }: ListedCheck): Json {
  const [definition, output] = [asRegistered(view.definition), outputOf(view)];
  const active = "intervalMs" in definition ? definition : null;
  const maintained = isMaintenance(definition.check, instance);
  return {
    Node: node,
    CheckID: definition.check,
    Name: definition.name,
    Status: view.status,
    // Consul shows the reason of a maintenance as notes.
    Notes: maintained ? output : definition.notes,
    Output: maintained ? "" : output,
    ServiceID: instance ?? "",
    ServiceName: spelling ?? service ?? "",
    ServiceTags: tags,
    Type: maintained ? "maintenance" : types[definition.kind],
    Interval: active === null ? "" : durationText(active.intervalMs),
    Timeout: active === null ? "" : durationText(active.timeoutMs),
    ExposedPort: 0,
    Definition: {},
    ...revisions(view),
  };
}

const isMaintenance = (check: string, instance: InstanceView["instance"] | null): boolean =>
  check === nodeMaintenanceCheck || (instance !== null && check === maintenanceCheck(instance));

/**
 * The check that shows whether an agent is alive. In Consul it comes from gossip. Here the default node `agentNode`
 * always has it with status passing, and no client can register a check with this name there.
 */
export const aliveCheck = "serfHealth";

export function aliveCheckJson(node: string): Json {
  return {
    Node: node,
    CheckID: aliveCheck,
    Name: "Serf Health Status",
    Status: "passing",
    Notes: "",
    Output: "Agent alive and reachable",
    ServiceID: "",
    ServiceName: "",
    ServiceTags: [],
    Type: "",
    Interval: "",
    Timeout: "",
    ExposedPort: 0,
    Definition: {},
    CreateIndex: 1,
    ModifyIndex: 1,
  };
}

export function nodeChecksJson(node: NodeView["name"], checks: readonly CheckView[]): readonly Json[] {
  const own = checks.map((view) => checkJson({ node, service: null, instance: null, tags: [], view }));
  return sameNode(node, agentNode) ? [aliveCheckJson(node), ...own] : own;
}

export const instanceChecksJson = (instance: InstanceView): readonly Json[] =>
  instance.states.map((view) => checkJson({ ...instance, view }));

/** An instance with its node and all checks that determine its health: in `/health/service`. */
export function healthJson(instance: InstanceView, node: NodeView | null, datacenter: string): Json {
  return {
    Node: {
      ID: node?.id ?? "",
      Node: instance.node,
      Address: node?.address ?? instance.nodeAddress,
      Datacenter: datacenter,
      TaggedAddresses: node?.taggedAddresses ?? {},
      Meta: node?.meta ?? {},
      ...revisions(node ?? instance),
    },
    Service: serviceJson(instance),
    Checks: [...nodeChecksJson(instance.node, instance.nodeStates), ...instanceChecksJson(instance)],
  };
}

// --- fields for filters ---

const texts = (...names: readonly string[]): Readonly<Record<string, Field>> =>
  Object.fromEntries(names.map((name) => [name, "text"]));
const object = (fields: Readonly<Record<string, Field>>): Field => ({ type: "object", fields });
const mapOf = (value: Field): Field => ({ type: "map", value });

const weights = object({ Passing: "number", Warning: "number" });
const addresses = mapOf(object({ Address: "text", Port: "number" }));
const proxy = object(texts("DestinationServiceName", "DestinationServiceID", "Mode"));
const connect = object({ Native: "flag" });

const nodeFields = {
  ...texts("ID", "Node", "Address", "Datacenter"),
  TaggedAddresses: mapOf("text"),
  Meta: mapOf("text"),
};

const serviceFields = {
  ...texts("Kind", "ID", "Address"),
  Service: "name",
  Tags: "texts",
  TaggedAddresses: addresses,
  Meta: mapOf("text"),
  Port: "number",
  Weights: weights,
  EnableTagOverride: "flag",
  Proxy: proxy,
  Connect: connect,
} as const;

const checkFields = {
  ...texts("Node", "CheckID", "Name", "Status", "Notes", "Output", "ServiceID", "Type"),
  ServiceName: "name",
  ServiceTags: "texts",
} as const;

/** The fields that `?filter=` may select in the items of each endpoint's list. */
export const filterFields = {
  node: object(nodeFields),
  service: object(serviceFields),
  agentService: object({ ...serviceFields, Datacenter: "text" }),
  check: object(checkFields),
  catalogService: object({
    ...texts("ID", "Node", "Address", "Datacenter", "ServiceKind", "ServiceID", "ServiceAddress"),
    ServiceName: "name",
    TaggedAddresses: mapOf("text"),
    NodeMeta: mapOf("text"),
    ServiceTags: "texts",
    ServiceTaggedAddresses: addresses,
    ServiceMeta: mapOf("text"),
    ServicePort: "number",
    ServiceWeights: weights,
    ServiceEnableTagOverride: "flag",
    ServiceProxy: proxy,
    ServiceConnect: connect,
  }),
  serviceHealth: object({
    Node: object(nodeFields),
    Service: object(serviceFields),
    Checks: { type: "list", item: object(checkFields) },
  }),
} as const satisfies Readonly<Record<string, Field>>;
