/**
 * Answers lookups from a replica's store: the instances of a service, one instance, or one check. The folder `listings`
 * has the lists of all services, nodes and checks.
 *
 * A client may want to wait until an answer changes. So each answer has a `LookupBasis`: the `ranges` of keys from
 * which it was computed, and their last change, which is called its `index`.
 *
 * Called by `src/replica/reads/query.ts`, within the limits of `bounded-reads.ts`. Never writes.
 */
import { limits } from "../support/limits.ts";
import type { RegistryReads } from "./bounded-reads.ts";
import { snapshotOf } from "./cache.ts";
import * as keys from "./keys.ts";
import { checkOfInstance, checkOfNode } from "./listings/checks.ts";
import type {
  CheckName,
  InstanceName,
  InstanceView,
  LocatedCheck,
  Lookup,
  NodeName,
  NodeView,
  ServiceName,
} from "./model.ts";
import { basisOf, Reader, type LookupBasis } from "./reader.ts";
import { select } from "./selection.ts";

export { findChecks, type ChecksFound, type ChecksWanted } from "./listings/checks.ts";
export { findNode, findNodes, type NodeFound, type NodesFound } from "./listings/nodes.ts";
export { findServices, withHealth, type ServicesFound, type ServiceSummary } from "./listings/services.ts";
export type { RegistryReads } from "./bounded-reads.ts";
export type { LookupBasis } from "./reader.ts";

export interface InstancesFound extends LookupBasis {
  readonly instances: readonly InstanceView[];
  /** The nodes on which these instances run. */
  readonly nodes: readonly NodeView[];
  /** True if further instances did not fit into the answer. */
  readonly more: boolean;
}

/** Reads the whole service, usually from the cache, and then selects the instances that the lookup asks for. */
export function findInstances(reads: RegistryReads, lookup: Lookup): InstancesFound {
  const snapshot = snapshotOf(reads, lookup.service);
  const { instances, more } = select(snapshot.views, lookup);

  const nodeNames = new Set(instances.map(({ node }) => node.toLowerCase()));
  const nodes = [...nodeNames].flatMap((name) => snapshot.nodes.get(name)?.view ?? []);
  return { instances, more, nodes, index: snapshot.index, ranges: snapshot.ranges };
}

/** A lookup for all instances of a service, in the order of names. */
export const wholeService = (service: ServiceName): Lookup => ({
  service,
  health: "any",
  tags: [],
  notTags: [],
  meta: {},
  regions: [],
  failover: [],
  order: { type: "name" },
  limit: limits.services.instancesPerLookup,
  after: null,
});

export interface InstanceFound extends LookupBasis {
  readonly instance: InstanceView | null;
  readonly nodes: readonly NodeView[];
}

export function findInstance(reads: RegistryReads, node: NodeName, name: InstanceName): InstanceFound {
  const reader = new Reader(reads);
  const instance = reader.instance(node, name);
  // A missing instance may later be registered under any service, so that answer depends on all services.
  if (instance === null) return { instance: null, nodes: [], ...basisOf(reads, [keys.allServices]) };
  return { instance, nodes: reader.nodesOf([instance]), ...basisOf(reads, reader.ranges()) };
}

export interface CheckFound extends LookupBasis {
  readonly check: LocatedCheck | null;
  /** The instance that the check belongs to. Null for a check of a node. */
  readonly instance: InstanceView | null;
}

/** Finds a check by its name, first among the checks of the node, and then among those of its instances. */
export function findCheck(reads: RegistryReads, node: NodeName, name: CheckName): CheckFound {
  const reader = new Reader(reads);
  const { view: nodeView, checks: nodeChecks } = reader.node(node);
  const nodeCheck = nodeChecks.find(({ definition }) => definition.check === name);
  if (nodeCheck !== undefined) {
    const check = checkOfNode(nodeView?.name ?? node, nodeCheck);
    return { check, instance: null, ...basisOf(reads, reader.ranges()) };
  }

  // The exact index would cost a pass over all keys of the service. This lookup serves heartbeats, whose clients never
  // see the index. So the current revision stands in for it.
  const index = reads.revision;
  for (const candidate of instancesThatMayHave(reads, node, name)) {
    const instance = reader.instance(node, candidate);
    const view = instance?.states.find(({ definition }) => definition.check === name);
    if (instance !== null && view !== undefined) {
      return { check: checkOfInstance(instance, view), instance, index, ranges: reader.ranges() };
    }
  }
  return { check: null, instance: null, index, ranges: [keys.allServices, keys.nodeChecksRange(node)] };
}

/**
 * A check's name usually tells its instance: `service:web-1` belongs to `web-1`. For other names, the registry has a
 * key that leads from the check to its instance. Both are only candidates, which the caller verifies.
 */
function instancesThatMayHave(reads: RegistryReads, node: NodeName, check: CheckName): readonly InstanceName[] {
  const suggested = keys.instancesNamedBy(check);
  const entry = reads.get(keys.checkIndexKey(node, check));
  const stored = entry === null ? null : keys.indexedInstance(entry.value);
  return stored === null ? suggested : [...suggested, stored];
}
