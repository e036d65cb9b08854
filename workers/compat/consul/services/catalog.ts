/** `/v1/catalog/...`: reads nodes, services and instances. `catalog-register.ts` writes them. */
import { sameNode } from "../../../../src/services/keys.ts";
import type { NodeName, NodeView } from "../../../../src/services/model.ts";
import { deregister, needsOfDeregister, needsOfRegister, register } from "./catalog-register.ts";
import {
  allInstances,
  filterIn,
  sortedByDistance,
  instancesOf,
  nearIn,
  needsOfService,
  nodeIn,
  nodeMetaIn,
  nodeOf,
  nodesOf,
  onNode,
  serviceIn,
  servicesOf,
  tagsIn,
  type FoundInstances,
} from "./lookups.ts";
import type { Filter } from "./filter.ts";
import type { LookupReads } from "./lookup-reads.ts";
import { ownNode } from "./registering.ts";
import { answerLookup } from "../reading.ts";
import { byField, catalogJson, nodeJson, filterFields, serviceJson, type Json } from "./json-views.ts";
import { needing, type Call, type Endpoints } from "../call.ts";

export const catalogEndpoints = {
  "catalog/register": { PUT: needing(needsOfRegister, register) },
  "catalog/deregister": { PUT: needing(needsOfDeregister, deregister) },
  "catalog/datacenters": { GET: (call) => call.json([call.datacenter]) },
  "catalog/nodes": { GET: nodes },
  "catalog/node/": { GET: node },
  "catalog/node-services/": { GET: nodeServices },
  "catalog/services": { GET: services },
  "catalog/service/": { GET: needing(needsOfService, service) },
} satisfies Endpoints;

async function nodes(call: Call): Promise<Response> {
  const filter = filterIn(call, filterFields.node);
  const fits = nodeMetaIn(call);
  return answerLookup(call, async (reads) => {
    const stored = await nodesOf(reads);
    const isStored = stored.some(({ name }) => sameNode(name, call.agent));
    const byName = (a: NodeView, b: NodeView): number => (a.name.toLowerCase() < b.name.toLowerCase() ? -1 : 1);
    const found = isStored ? stored : [...stored, ownNode(call)].toSorted(byName);
    const wanted = fits === null ? found : found.filter(fits);
    return wanted.map((one) => nodeJson(one, call.datacenter)).filter(filter);
  });
}

/** A node with its instances. The agent's own node is found even if it is not registered yet. */
async function nodeNamed(call: Call, reads: LookupReads, name: NodeName) {
  const { view, instances } = await onNode(reads, name);
  return { view: view ?? (sameNode(name, call.agent) ? ownNode(call) : null), instances };
}

async function node(call: Call): Promise<Response> {
  const name = nodeIn(call);
  const filter = filterIn(call, filterFields.service);
  return answerLookup(call, async (reads) => {
    const { view, instances } = await nodeNamed(call, reads, name);
    if (view === null) return null;
    return {
      Node: nodeJson(view, call.datacenter),
      Services: byField(instances.map(serviceJson).filter(filter), "ID"),
    };
  });
}

async function nodeServices(call: Call): Promise<Response> {
  const name = nodeIn(call);
  const filter = filterIn(call, filterFields.service);
  return answerLookup(call, async (reads) => {
    const { view, instances } = await nodeNamed(call, reads, name);
    if (view === null) return { Node: null, Services: [] };
    return { Node: nodeJson(view, call.datacenter), Services: instances.map(serviceJson).filter(filter) };
  });
}

async function services(call: Call): Promise<Response> {
  const filtered = (call.parameter("filter") ?? "") !== "";
  const filter = filterIn(call, filterFields.catalogService);
  const fits = nodeMetaIn(call);
  return answerLookup(call, async (reads) => {
    if (filtered || fits !== null) return servicesWith(call, reads, filter, fits);
    return Object.fromEntries((await servicesOf(reads)).map(({ name, spelling = name, tags }) => [spelling, tags]));
  });
}

/** The service names and tags of the instances that match `?filter` and `?node-meta`. */
async function servicesWith(call: Call, reads: LookupReads, filter: Filter, fits: ReturnType<typeof nodeMetaIn>) {
  const tags = new Map<string, Set<string>>();
  for (const one of await allInstances(reads)) {
    for (const { ServiceName, ServiceTags } of entriesOf(call, one, filter, fits)) {
      const known = tags.getOrInsertComputed(String(ServiceName), () => new Set());
      for (const tag of ServiceTags as readonly string[]) known.add(tag);
    }
  }
  return Object.fromEntries([...tags].map(([name, all]) => [name, [...all].toSorted()]));
}

function entriesOf(
  call: Call,
  found: FoundInstances,
  filter: Filter,
  fits: ReturnType<typeof nodeMetaIn>,
): readonly Json[] {
  return found.instances
    .map((instance) => ({ instance, of: nodeOf(found, instance) }))
    .filter(({ of }) => fits === null || fits(of))
    .map(({ instance, of }) => catalogJson(instance, of, call.datacenter))
    .filter(filter);
}

async function service(call: Call): Promise<Response> {
  const name = serviceIn(call);
  const filter = filterIn(call, filterFields.catalogService);
  const fits = nodeMetaIn(call);
  const tags = tagsIn(call);
  const near = nearIn(call);
  return answerLookup(call, async (reads) => {
    const found = await instancesOf(reads, name, { tags });
    const instances = sortedByDistance(found.instances, await near(reads), ({ region }) => region);
    return entriesOf(call, { ...found, instances }, filter, fits);
  });
}
