/**
 * Gives instances and nodes their health, and notes on which keys that health depends. Each lookup has its own Reader.
 *
 * An instance has the worst status of its own checks and of the checks of its node (its machine). An alias check copies
 * the status of its target, which is another instance or a node. A "view" is a record with its current status.
 *
 * The problem: a client that waits for a change must hear of it wherever it happens, also in a node or in another
 * service. So the Reader notes each service and node that it reads, and `ranges` returns their keys.
 */
import { revision, type Revision } from "../support/brand.ts";
import { limits } from "../support/limits.ts";
import type { Entry } from "../store/shared/entry.ts";
import type { KeyRange } from "../store/shared/transaction.ts";
import type { RegistryReads } from "./bounded-reads.ts";
import { stateIn, type StoredCheck } from "./checks/stored-states.ts";
import { hasAlias, isAlias, revisionsOf, viewOf, worstOf, type AliasTarget, type Revisions } from "./health.ts";
import { InstanceDecoder, type StoredInstance } from "./instance-decoder.ts";
import * as keys from "./keys.ts";
import { LegacyAgentChecks } from "./migrations/0004-checks-of-all-machines.ts";
import type {
  CheckStatus,
  CheckView,
  InstanceName,
  InstanceView,
  NodeName,
  NodeRecord,
  NodeView,
  ServiceName,
} from "./model.ts";
import { agentRecord, decodeNode, decodeNodeCheck } from "./records.ts";
import { Scanner } from "./scanner.ts";

/** What an answer depends on. A change outside these ranges does not affect it (SPEC S5). */
export interface LookupBasis {
  /** The newest revision that changed any of the ranges. */
  readonly index: Revision;
  readonly ranges: readonly KeyRange[];
}

export function basisOf(reads: RegistryReads, ranges: readonly KeyRange[]): LookupBasis {
  return { index: revision(Math.max(1, ...ranges.map((range) => reads.lastChange(range)))), ranges };
}

interface NodeWithChecks {
  /** Null if the node does not exist. */
  readonly view: NodeView | null;
  readonly checks: readonly CheckView[];
  /** The stored size of the node and its checks. */
  readonly bytes: number;
}

/** What an earlier Reader has found for a service. */
export interface EarlierRead {
  readonly stored: readonly StoredInstance[];
  /** One for each of `stored`. */
  readonly views: readonly InstanceView[];
  /** By their names in lower case. */
  readonly nodes: ReadonlyMap<string, NodeWithChecks>;
}

/** An answer depends on a node's record, on its checks, and on their states. */
const rangesPerNode = 3;

export class Reader {
  readonly scanner: Scanner;
  readonly decoder: InstanceDecoder;
  readonly #reads: RegistryReads;
  readonly #legacyAgentChecks: LegacyAgentChecks;

  // What has been read so far.
  readonly #services = new Set<ServiceName>();
  /** By their names in lower case. */
  readonly #nodes = new Map<string, NodeWithChecks>();
  /**
   * Nodes of an earlier Reader that are still current. `node` takes them from here instead of the store. They are kept
   * apart from `#nodes`, because the answer no longer depends on a node whose instances have all left.
   */
  readonly #unchangedNodes = new Map<string, NodeWithChecks>();
  /** True if a wanted instance was not found. It could appear in any service, so the answer depends on all of them. */
  #missedInstance = false;

  constructor(reads: RegistryReads) {
    this.#reads = reads;
    this.scanner = new Scanner(reads);
    this.decoder = new InstanceDecoder(reads, this.scanner);
    this.#legacyAgentChecks = new LegacyAgentChecks(reads);
  }

  // --- instances ---

  /** The decoded instances of a service, with their health. */
  views(service: ServiceName, stored: readonly StoredInstance[]): readonly InstanceView[] {
    this.#services.add(service);
    return stored.map((instance) => this.withHealth(instance));
  }

  /**
   * Like `views`, but keeps each earlier view whose instance and node have not changed. An alias check may depend on
   * any key, so whatever has one is read again.
   * @param stored has the same objects as `earlier` for unchanged instances.
   * @param changedNodes in lower case.
   */
  updatedViews(
    service: ServiceName,
    stored: readonly StoredInstance[],
    earlier: EarlierRead,
    changedNodes: ReadonlySet<string>,
  ): readonly InstanceView[] {
    this.#services.add(service);
    for (const [name, node] of earlier.nodes)
      if (!changedNodes.has(name) && !node.checks.some(isAlias)) this.#unchangedNodes.set(name, node);

    const earlierViews = new Map(earlier.stored.map((instance, at) => [instance, earlier.views[at]]));
    return stored.map((instance) => {
      const view = earlierViews.get(instance);
      // This name comes from a key, so it is in lower case. `this.node` also notes that the answer depends on the node.
      const { node } = instance.ref;
      const hasSameNode = this.node(node) === this.#unchangedNodes.get(node);
      return view !== undefined && hasSameNode && !hasAlias(view) ? view : this.withHealth(instance);
    });
  }

  /** One instance of any service, with its health. */
  instance(node: NodeName, instance: InstanceName): InstanceView | null {
    const stored = this.#findInstance(node, instance);
    return stored === null ? null : this.withHealth(stored);
  }

  #findInstance(node: NodeName, instance: InstanceName): StoredInstance | null {
    const stored = this.decoder.find(node, instance);
    if (stored === null) this.#missedInstance = true;
    else this.#services.add(stored.ref.service);
    return stored;
  }

  /** The view of an instance. This notes its node for `ranges`, but not its service: the caller must cover that. */
  withHealth(stored: StoredInstance): InstanceView {
    const { ref, record, revisions, suspect } = stored;
    const node = this.node(ref.node).view;
    const nodeChecks = this.#nodeChecksCountingFor(stored);
    const ownChecks = stored.checks.map((check) => this.#checkView(check, revisions));

    return {
      ...ref,
      node: node?.name ?? ref.node,
      ...record,
      status: worstOf([...ownChecks, ...nodeChecks].map(statusOf)),
      suspect,
      states: ownChecks,
      nodeStates: nodeChecks,
      nodeAddress: node?.address ?? "",
      createRevision: revisions.createRevision,
      modRevision: revisions.modRevision,
    };
  }

  #nodeChecksCountingFor({ ref, revisions }: StoredInstance): readonly CheckView[] {
    const { checks } = this.node(ref.node);
    if (!keys.sameNode(ref.node, keys.agentNode)) return checks;

    // An instance that names no node is on `agentNode`. Many machines share that node, so one failing check there must
    // not fail them all. The oldest releases did count such checks. So a check that they have stored still counts for the
    // instances that were created before its cutoff revision (SPEC S12).
    return checks.filter((check) => this.#legacyAgentChecks.countsFor(check, revisions));
  }

  // --- nodes ---

  /** A node with its checks. No node is read twice. */
  node(node: NodeName): NodeWithChecks {
    const name = node.toLowerCase();
    return this.#nodes.getOrInsertComputed(name, () => this.#unchangedNodes.get(name) ?? this.#readNode(node, name));
  }

  #readNode(node: NodeName, name: string): NodeWithChecks {
    const entry = this.#reads.get(keys.nodeKey(node));
    const record = entry === null ? null : decodeNode(entry.value);
    const view = record === null || entry === null ? implicitNode(node) : nodeView(record, entry);

    // An alias check of this node may lead back to this node. That inner call of `node` finds this placeholder, which ends
    // the cycle. Such an alias sees the node without checks. The outer call then replaces the placeholder with its result.
    this.#nodes.set(name, { view, checks: [], bytes: 0 });
    const { checks, bytes } = this.#readNodeChecks(node);
    return { view, checks, bytes: bytes + (entry?.value.length ?? 0) };
  }

  /** The nodes on which these instances run, each once. */
  nodesOf(instances: readonly InstanceView[]): readonly NodeView[] {
    const names = new Map(instances.map(({ node }) => [node.toLowerCase(), node]));
    return [...names.values()].map((name) => this.node(name).view).filter((view) => view !== null);
  }

  #readNodeChecks(node: NodeName): Omit<NodeWithChecks, "view"> {
    const checks: CheckView[] = [];
    let bytes = 0;
    for (const entry of this.scanner.each(keys.nodeChecksRange(node).key)) {
      const check = decodeNodeCheck(entry.value);
      if (check === null) continue;

      // The state of a ttl check has its own key, so that it can expire. Other states are stored with the definition.
      const { definition } = check;
      const ttlEntry = definition.kind === "ttl" ? this.#reads.get(keys.nodeStateKey(node, definition.check)) : null;
      const ttlState = ttlEntry === null ? undefined : (stateIn(ttlEntry) ?? undefined);
      const state = definition.kind === "ttl" ? ttlState : { ...check.state, ...revisionsOf(entry) };
      checks.push(this.#checkView({ definition, state }, entry));
      bytes += entry.key.length + entry.value.length + (ttlEntry?.value.length ?? 0);
    }
    return { checks, bytes };
  }

  // --- checks and aliases ---

  /** `viewOf` calls `#statusesOfTarget` only for an alias check. */
  #checkView({ definition, state }: StoredCheck, owner: Revisions): CheckView {
    return viewOf(definition, state, owner, this.#statusesOfTarget);
  }

  /**
   * The statuses that an alias check copies, or null if its target is missing. The target's own alias checks are left
   * out, so aliases form no chains. Reading the target's node can call this function again, for the node's alias
   * checks. That recursion ends, because no node is read twice.
   * @param requiredService if not null, an instance of another service counts as missing.
   */
  readonly #statusesOfTarget: AliasTarget = ({ node, instance }, requiredService) => {
    if (instance === null) {
      const { view, checks } = this.node(node);
      return view === null ? null : checks.filter(isNoAlias).map(statusOf);
    }

    const target = this.#findInstance(node, instance);
    if (target === null || (requiredService !== null && target.ref.service !== requiredService)) return null;

    const nodeChecks = this.#nodeChecksCountingFor(target).filter(isNoAlias);
    const ownChecks = target.checks.filter(isNoAlias).map((check) => this.#checkView(check, target.revisions));
    return [...ownChecks, ...nodeChecks].map(statusOf);
  };

  // --- what has been read ---

  /** The key ranges that everything read so far depends on. If they are too many, the whole registry replaces them. */
  ranges(): readonly KeyRange[] {
    if (this.#services.size + rangesPerNode * this.#nodes.size > limits.services.lookupRanges) {
      return [keys.allServices, keys.allNodes, keys.allNodeChecks, keys.allNodeStates];
    }

    const nodes = [...this.#nodes.keys()].map((node) => node as NodeName);
    return [
      ...(this.#missedInstance ? [keys.allServices] : [...this.#services].map(keys.serviceRange)),
      ...nodes.flatMap((node) => [
        { key: keys.nodeKey(node), end: null },
        keys.nodeChecksRange(node),
        keys.nodeStatesRange(node),
      ]),
    ];
  }

  /** The nodes that were read, by their names in lower case. */
  get nodes(): ReadonlyMap<string, NodeWithChecks> {
    return this.#nodes;
  }
}

const isNoAlias = (check: StoredCheck | CheckView): boolean => !isAlias(check);

const statusOf = ({ status }: CheckView): CheckStatus => status;

export const nodeView = (record: NodeRecord, entry: Entry): NodeView => ({ ...record, ...revisionsOf(entry) });

/** The view of a node that is not registered. Only the default node, `agentNode`, exists without a registration. */
export const implicitNode = (node: NodeName): NodeView | null =>
  keys.sameNode(node, keys.agentNode)
    ? { ...agentRecord, createRevision: revision(1), modRevision: revision(1) }
    : null;
