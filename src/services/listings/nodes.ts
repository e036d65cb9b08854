/** Lists the nodes, or the instances of one node, a page at a time. */
import { limits } from "../../support/limits.ts";
import type { RegistryReads } from "../bounded-reads.ts";
import * as keys from "../keys.ts";
import type { CheckView, InstanceName, InstanceView, NodeName, NodeView } from "../model.ts";
import { basisOf, implicitNode, nodeView, Reader, type LookupBasis } from "../reader.ts";
import { decodeNode } from "../records.ts";
import { Scanner } from "../scanner.ts";

export type NodesFound = LookupBasis & { readonly nodes: readonly NodeView[]; readonly more: boolean };

export function findNodes(reads: RegistryReads, limit: number, after: NodeName | null): NodesFound {
  const basis = basisOf(reads, [keys.allNodes]);
  const scanner = new Scanner(reads);
  const nodes: NodeView[] = [];
  for (const view of nodesAfter(scanner, after)) {
    const isFull = nodes.length === limit || (nodes.length > 0 && scanner.hasReadEnough);
    if (isFull) return { nodes, more: true, ...basis };
    nodes.push(view);
  }
  return { nodes, more: false, ...basis };
}

/** The nodes in the order of their keys. The default node `agentNode` is among them even if it is not registered. */
function* nodesAfter(scanner: Scanner, after: NodeName | null): Generator<NodeView, void> {
  const afterKey = after === null ? null : keys.nodeKey(after);
  const agentKey = keys.nodeKey(keys.agentNode);
  // Null once the list has passed the place of `agentNode`.
  let agentToInsert = afterKey !== null && afterKey >= agentKey ? null : implicitNode(keys.agentNode);

  for (const entry of scanner.each(keys.allNodes.key, afterKey)) {
    const record = decodeNode(entry.value);
    if (record === null) continue;
    if (agentToInsert !== null && entry.key > agentKey) yield agentToInsert;
    if (entry.key >= agentKey) agentToInsert = null;
    yield nodeView(record, entry);
  }
  if (agentToInsert !== null) yield agentToInsert;
}

export interface NodeFound extends LookupBasis {
  readonly node: NodeView | null;
  readonly instances: readonly InstanceView[];
  readonly checks: readonly CheckView[];
  readonly more: boolean;
}

/**
 * A node with its checks and its instances, in the order of their names, as many as fit in one answer.
 * @param last the last instance of the previous page.
 */
export function findNode(reads: RegistryReads, node: NodeName, last: InstanceName | null = null): NodeFound {
  const reader = new Reader(reads);
  const { view, checks } = reader.node(node);

  const instances: InstanceView[] = [];
  let bytes = 0;
  let more = false;
  for (const instance of instancesOn(reads, reader, node, last)) {
    bytes += JSON.stringify(instance).length;
    more = instances.length > 0 && bytes > limits.services.lookupBytes;
    if (more) break;
    instances.push(instance);
  }

  // The next instance of this node may belong to any service, so the answer depends on all of them.
  const rangesOfNodes = reader.ranges().filter(({ key }) => key < keys.allServices.key);
  return { node: view, instances, checks, more, ...basisOf(reads, [keys.allServices, ...rangesOfNodes]) };
}

/** Finds the instances by their leases, whose names begin with the node's name and are sorted. */
function* instancesOn(
  reads: RegistryReads,
  reader: Reader,
  node: NodeName,
  last: InstanceName | null,
): Generator<InstanceView, void> {
  const prefix = keys.nodeLeases(node);
  for (let after = `${prefix}${last ?? ""}`; ;) {
    const leases = reads.leases(after, limits.requests.pageKeys);
    const leasesOfNode = leases.filter(({ id }) => id.startsWith(prefix));
    for (const { id } of leasesOfNode) {
      const instance = reader.instance(node, id.slice(prefix.length) as InstanceName);
      if (instance !== null) yield instance;
    }
    after = leasesOfNode.at(-1)?.id ?? "";
    if (leasesOfNode.length < limits.requests.pageKeys) return;
  }
}
