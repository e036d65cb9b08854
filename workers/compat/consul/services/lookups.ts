/** Lookups of the catalog and health endpoints: reads whole lists by pages, and applies the request's parameters. */
import { assert } from "../../../../src/support/assert.ts";
import type { ByteString, RegionName } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import { agentNode, nodeName, nodeNameRule, sameNode, serviceName } from "../../../../src/services/keys.ts";
import type {
  LocatedCheck,
  CheckStatus,
  CheckView,
  InstanceView,
  Lookup,
  NodeName,
  NodeView,
  ServiceName,
} from "../../../../src/services/model.ts";
import { wholeService, type ServiceSummary } from "../../../../src/services/lookup.ts";
import { isLocationHint, locationHints } from "../../../config.ts";
import { nearestFirst, nearestToCaller } from "../../../replica-client/regions.ts";
import type { Call } from "../call.ts";
import { ConsulError } from "../errors.ts";
import { filterOf, type Field, type Filter } from "./filter.ts";
import type { LookupReads } from "./lookup-reads.ts";
import { onService } from "../../../features/services/permissions.ts";
import { showsNode, withoutDetails } from "../../../replica-client/permissions/registry-secrets.ts";
import type { Need } from "../../../../src/tokens/needs.ts";
import { pagesOf } from "../../../replica-client/pages.ts";

// --- names in paths ---

export function serviceIn(call: Call): ServiceName {
  const text = call.name("Missing service name");
  const name = serviceName(text);
  if (name === null) throw new ConsulError(400, `Invalid service name ${JSON.stringify(text.slice(0, 80))}`);
  return name;
}

export const needsOfService = (call: Call): readonly Need[] => [onService("services:read", serviceIn(call))];

export function nodeIn(call: Call): NodeName {
  const text = call.name("Missing node name");
  const name = nodeName(text);
  if (name !== null) return name;
  throw new ConsulError(400, `Invalid node name ${JSON.stringify(text.slice(0, 80))}: ${nodeNameRule}`);
}

// --- lists ---

export interface FoundInstances {
  readonly instances: readonly InstanceView[];
  /** The nodes of the instances, by their names in lower case. */
  readonly nodes: ReadonlyMap<string, NodeView>;
}

export const nodeOf = ({ nodes }: FoundInstances, { node }: InstanceView): NodeView | null =>
  nodes.get(node.toLowerCase()) ?? null;

/** All instances of a service. */
export async function instancesOf(
  reads: LookupReads,
  service: ServiceName,
  wanted: Partial<Pick<Lookup, "health" | "tags">> = {},
): Promise<FoundInstances> {
  const instances: InstanceView[] = [];
  const nodes = new Map<string, NodeView>();
  const lookup = { ...wholeService(service), ...wanted };
  const pages = pagesOf(
    async (after: Lookup["after"]) => reads.read<"instances">({ type: "instances", lookup: { ...lookup, after } }),
    (page) => (page.more ? page.instances.at(-1) : null),
  );
  for await (const page of pages) {
    instances.push(...page.instances);
    for (const node of page.nodes) nodes.set(node.name.toLowerCase(), node);
  }
  return { instances, nodes };
}

export async function servicesOf(reads: LookupReads): Promise<readonly ServiceSummary[]> {
  const services: ServiceSummary[] = [];
  const pages = pagesOf(
    async (after: ServiceName | null) =>
      reads.read<"services">({ type: "services", after, limit: limits.requests.pageKeys }),
    (page) => (page.more ? page.services.at(-1)?.name : null),
  );
  for await (const page of pages) services.push(...page.services);
  return reads.visible(services, ({ name }) => name);
}

/** All instances of all services. @throws {ConsulError} when there are too many services for one request. */
export async function allInstances(
  reads: LookupReads,
  wanted: Partial<Pick<Lookup, "health" | "tags">> = {},
): Promise<readonly FoundInstances[]> {
  const services = await servicesOf(reads);
  if (services.length > limits.compat.consulSweptServices) {
    const most = `more than ${limits.compat.consulSweptServices} services`;
    throw new ConsulError(400, `${most} are too many to look through in one request: name those that you want`);
  }
  const found: FoundInstances[] = [];
  for (let from = 0; from < services.length; from += atOnce) {
    const some = services.slice(from, from + atOnce);
    found.push(...(await Promise.all(some.map(async ({ name }) => instancesOf(reads, name, wanted)))));
  }
  return found;
}

/** How many lookups run at the same time. */
const atOnce = 8;

/** An API token that may not read all services sees only the nodes of the services that it may read. */
export async function nodesOf(reads: LookupReads): Promise<readonly NodeView[]> {
  const nodes = await allNodesOf(reads);
  if (reads.seesAll) return nodes;
  const used = (await allInstances(reads)).flatMap(({ instances }) => instances);
  const services = new Map(used.map(({ node, service }) => [node.toLowerCase(), service]));
  const shown = new Set(
    used.filter(({ service }) => showsNode(reads.context, service)).map(({ node }) => node.toLowerCase()),
  );
  return reads
    .visible(nodes, ({ name }) => services.get(name.toLowerCase()) ?? null)
    .map((node) => (shown.has(node.name.toLowerCase()) ? node : withoutDetails(node)));
}

export async function allNodesOf(reads: LookupReads): Promise<readonly NodeView[]> {
  const nodes: NodeView[] = [];
  const pages = pagesOf(
    async (after: NodeName | null) => reads.read<"nodes">({ type: "nodes", after, limit: limits.requests.pageKeys }),
    (page) => (page.more ? page.nodes.at(-1)?.name : null),
  );
  for await (const page of pages) nodes.push(...page.nodes);
  return nodes;
}

export async function checksOf(reads: LookupReads, status: CheckStatus | null): Promise<readonly LocatedCheck[]> {
  const wanted = { type: "checks", status, region: null, activeOnly: false, limit: limits.requests.pageKeys } as const;
  const checks: LocatedCheck[] = [];
  const readPage = async (after: ByteString | null) => reads.read<"checks">({ ...wanted, after });
  for await (const page of pagesOf(readPage, ({ next }) => next)) checks.push(...page.checks);
  return reads.visible(checks, ({ service }) => service);
}

interface FoundNode {
  readonly view: NodeView | null;
  readonly instances: readonly InstanceView[];
  readonly checks: readonly CheckView[];
}

/** A node with all of its instances and checks. */
export async function onNode(reads: LookupReads, node: NodeName): Promise<FoundNode> {
  const first = await reads.read<"node">({ type: "node", node });
  const instances = [...first.instances];
  for (let { more } = first; more;) {
    const after = instances.at(-1)?.instance;
    assert(after !== undefined, "a page with more after it has a last instance");
    const page = await reads.read<"node">({ type: "node", node, after });
    instances.push(...page.instances);
    more = page.more;
  }
  const visible = reads.visible(instances, ({ service }) => service);
  // A token that may read one of the instances also sees the node and its checks, which affect the instance's health.
  const service = visible[0]?.service ?? null;
  const [view = null] = reads.visible(first.node === null ? [] : [first.node], () => service);
  return { view, instances: visible, checks: reads.visible(first.checks, () => service) };
}

// --- parameters ---

/** `?filter=`. Parsed before anything is read. */
export const filterIn = (call: Call, field: Field): Filter => filterOf(call.parameter("filter") ?? "", field);

/** `?tag=`, possibly repeated: an instance must have all of them. */
export function tagsIn(call: Call): readonly string[] {
  const tags = [...new Set(call.query.getAll("tag"))].filter((tag) => tag !== "");
  const isPossible =
    tags.length <= limits.services.tags && tags.every((tag) => tag.length <= limits.services.storedTagCharacters);
  return isPossible ? tags : noTag;
}

/** A list of tags that matches nothing, because no instance has an empty tag. */
const noTag: readonly string[] = [""];

/** `?passing`, with or without a value, as in Consul. */
export function passingIn(call: Call): boolean {
  const requested = call.parameter("passing");
  if (requested === null) return false;
  if (["", "1", "t", "T", "true", "TRUE", "True"].includes(requested)) return true;
  if (["0", "f", "F", "false", "FALSE", "False"].includes(requested)) return false;
  throw new ConsulError(400, "Invalid value for ?passing");
}

/** `?node-meta=name:value`, possibly repeated: a node must have all of them. */
export function nodeMetaIn(call: Call): ((node: NodeView | null) => boolean) | null {
  const wanted = call.query.getAll("node-meta").map((pair) => {
    const at = pair.includes(":") ? pair.indexOf(":") : pair.length;
    return [pair.slice(0, at), pair.slice(at + 1)] as const;
  });
  if (wanted.length === 0) return null;
  return (node) =>
    node !== null && wanted.every(([name, value]) => Object.hasOwn(node.meta, name) && node.meta[name] === value);
}

/** The distance of a region, as a position in the order of latency. */
export type Distance = (region: RegionName | null) => number;

/** Returns the distances of regions from the node in `?near=`, or null without that parameter. */
export type Near = (reads: LookupReads) => Promise<Distance | null>;

/**
 * `?near=`: `_agent` means the caller. For other nodes the region of their instances counts.
 * If they are in several regions, the instance whose ID sorts first counts. Without instances, the order stays.
 * @throws {ConsulError} when it is no node's name.
 */
export function nearIn(call: Call): Near {
  const near = call.parameter("near") ?? "";
  if (near === "") return async () => Promise.resolve(null);
  const regions = nearestToCaller(call.context);
  if (near === "_agent") return async () => Promise.resolve(distanceIn(regions));
  const node = nodeName(near);
  if (node === null) throw new ConsulError(400, `Invalid node name ${JSON.stringify(near.slice(0, 80))}`);
  return async (reads) => distanceIn(sameNode(node, agentNode) ? regions : await regionsNear(reads, node));
}

function distanceIn(regions: readonly string[]): Distance {
  return (region) => {
    const position = regions.findIndex((one) => one === region);
    return position < 0 ? regions.length : position;
  };
}

async function regionsNear(reads: LookupReads, node: NodeName): Promise<readonly string[]> {
  const { instances } = await onNode(reads, node);
  const home = instances[0]?.region;
  // The region of a node without instances is unknown. The order then stays as it is.
  if (home === undefined) return [];
  return isLocationHint(home)
    ? nearestFirst<string>(locationHints, home, null)
    : [home, ...reads.context.config.regions];
}

export const sortedByDistance = <T>(
  all: readonly T[],
  distance: Distance | null,
  regionOf: (one: T) => RegionName | null,
) => (distance === null ? all : all.toSorted((a, b) => distance(regionOf(a)) - distance(regionOf(b))));
