/**
 * Reader: turns the entries of a store into instances and nodes with their health. It first decodes an instance and the
 * states of its checks (`StoredInstance`). It then adds the checks of the node and the statuses that alias checks copy
 * (`InstanceView`). It notes each service and node that it reads, because the answer depends on their keys (`ranges`).
 *
 * Each lookup creates its own `Reader`. Never reads a clock: whether a lease has ended is known from the log.
 */
import { revision, type LeaseId, type Revision } from "../support/brand.ts";
import { limits } from "../support/limits.ts";
import type { Entry } from "../store/shared/entry.ts";
import type { KeyRange } from "../store/shared/transaction.ts";
import type { RegistryReads } from "./bounded-reads.ts";
import { maintenance, viewOf, worstOf, type StoredState, type AliasTarget } from "./health.ts";
import * as keys from "./keys.ts";
import { cutoffRevisionOf } from "./migrations/0004-checks-of-all-machines.ts";
import type {
  CheckDefinition,
  CheckStatus,
  CheckView,
  InstanceName,
  InstanceRef,
  InstanceRecord,
  InstanceView,
  NodeName,
  NodeRecord,
  NodeView,
  ServiceName,
} from "./model.ts";
import { agentRecord, decodeNode, decodeNodeCheck, decodeState, decodeStored } from "./records.ts";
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

/** An instance as it is stored, with the stored states of its checks. */
export interface StoredInstance {
  readonly ref: InstanceRef;
  readonly record: InstanceRecord;
  /**
   * True if an expired ttl check always leaves a state, so that one without a state has not reported yet. False for
   * registrations through Consul's API or by version 0.1.0, where a missing state means that the check has expired.
   */
  readonly storesExpiry: boolean;
  /** The revisions of the instance's entry. The value is left out: it would double the size of a cached service. */
  readonly entry: Revisions;
  readonly states: ReadonlyMap<string, InstanceState>;
  /**
   * True if the lease of the instance or of one of its states has run out, but is kept because renewals of most other
   * leases in its group are missing too (SPEC H1).
   */
  readonly suspect: boolean;
}

/** The stored state of an instance's check. */
interface InstanceState extends StoredState {
  /** True if the state is not under the instance's lease, like that of a ttl check, which expires by itself. */
  readonly expires: boolean;
}

interface NodeWithChecks {
  /** Null if the node does not exist. */
  readonly view: NodeView | null;
  readonly checks: readonly CheckView[];
}

/** An answer depends on a node's record, on its checks, and on their states. */
const rangesPerNode = 3;

export class Reader {
  readonly scanner: Scanner;
  readonly #reads: RegistryReads;

  // What has been read so far.
  readonly #services = new Set<ServiceName>();
  /** By their names in lower case. No node is read twice. */
  readonly #nodes = new Map<string, NodeWithChecks>();
  #nodeBytes = 0;
  /** True if a wanted instance was not found. It could appear in any service, so the answer depends on all of them. */
  #missedInstance = false;
  /** For each check of `agentNode`: it counts only for instances that were created before this revision. */
  readonly #cutoffRevisions = new Map<CheckView, number>();

  constructor(reads: RegistryReads) {
    this.#reads = reads;
    this.scanner = new Scanner(reads);
  }

  // --- step 1: instances as they are stored ---

  /** The instances of a service in the order of their names, at most `limits.services.instancesPerService`. */
  storedInstances(service: ServiceName): readonly StoredInstance[] {
    const statesById = new Map<string, Map<string, InstanceState>>();
    const idsWithSuspectState = new Set<string>();
    const instances: StoredInstance[] = [];

    // One pass is enough, because all states of a service sort before its instances.
    for (const entry of this.scanner.each(keys.serviceRange(service).key)) {
      const key = keys.serviceKeyOf(entry.key);
      if (key === null) continue;
      const { ref } = key;
      const id = `${ref.node}\0${ref.instance}`;

      if (key.type === "state") {
        const state = stateOf(entry, ref);
        if (state === null) continue;
        const states = statesById.get(id) ?? new Map<string, InstanceState>();
        statesById.set(id, states.set(key.check, state));
        if (this.#isStateSuspect(entry, ref)) idsWithSuspectState.add(id);
      } else {
        const decoded = decodeStored(entry.value);
        if (decoded === null) continue;
        const states = statesById.get(id) ?? new Map<string, InstanceState>();
        const suspect = idsWithSuspectState.has(id) || this.#isSuspect(keys.instanceLease(ref));
        instances.push({ ref, ...decoded, entry: revisionsOf(entry), states, suspect });
        if (instances.length === limits.services.instancesPerService) break;
      }
    }
    return instances;
  }

  #storedInstance(node: NodeName, instance: InstanceName): StoredInstance | null {
    const ref = this.#refByLease(node, instance);
    const entry = ref === null ? null : this.#reads.get(keys.instanceKey(ref));
    const decoded = entry === null ? null : decodeStored(entry.value);
    if (ref === null || entry === null || decoded === null) {
      this.#missedInstance = true;
      return null;
    }

    this.#services.add(ref.service);
    return { ref, ...decoded, entry, ...this.#storedStates(ref) };
  }

  /**
   * Finds an instance whose service is unknown. Its key begins with the service's name, but the id of its lease needs
   * only the node and the instance. So the keys under that lease lead to it.
   */
  #refByLease(node: NodeName, instance: InstanceName): InstanceRef | null {
    // The lease also holds keys of an index, which sort before all services. So the search begins where services begin.
    const [key] = this.#reads.leaseKeys(keys.instanceLease({ node, instance }), 1, keys.allServices.key);
    return key === undefined ? null : (keys.serviceKeyOf(key)?.ref ?? null);
  }

  #storedStates(ref: InstanceRef): Pick<StoredInstance, "states" | "suspect"> {
    const states = new Map<string, InstanceState>();
    let suspect = this.#isSuspect(keys.instanceLease(ref));
    for (const entry of this.scanner.each(keys.statesRange(ref).key)) {
      const key = keys.serviceKeyOf(entry.key);
      const state = key?.type === "state" ? stateOf(entry, key.ref) : null;
      if (key?.type !== "state" || state === null) continue;
      states.set(key.check, state);
      suspect ||= this.#isStateSuspect(entry, ref);
    }
    return { states, suspect };
  }

  /** Only a state with a lease of its own, like that of a ttl check, can be suspect apart from its instance. */
  #isStateSuspect(entry: Entry, ref: InstanceRef): boolean {
    if (entry.lease === null || entry.lease === keys.instanceLease(ref)) return false;
    return this.#isSuspect(entry.lease);
  }

  #isSuspect(lease: LeaseId): boolean {
    return (this.#reads.lease(lease)?.heldUntil ?? null) !== null;
  }

  // --- step 2: instances with their health ---

  views(service: ServiceName, stored: readonly StoredInstance[]): readonly InstanceView[] {
    this.#services.add(service);
    return stored.map((instance) => this.#view(instance));
  }

  /** One instance of any service. */
  instance(node: NodeName, instance: InstanceName): InstanceView | null {
    const stored = this.#storedInstance(node, instance);
    return stored === null ? null : this.#view(stored);
  }

  /** The instance of one entry. Null if the entry holds no instance, or if `isWanted` rejects its record. */
  instanceIn(entry: Entry, isWanted: (record: InstanceRecord) => boolean): InstanceView | null {
    const decoded = decodeStored(entry.value);
    if (decoded === null || !isWanted(decoded.record)) return null;
    const ref = keys.serviceKeyOf(entry.key)?.ref;
    return ref === undefined ? null : this.#view({ ref, ...decoded, entry, ...this.#storedStates(ref) });
  }

  #view(stored: StoredInstance): InstanceView {
    const { ref, record, entry } = stored;
    const node = this.node(ref.node);
    const nodeStates = this.#nodeChecksFor(stored);
    const states = this.#ownChecksOf(stored);
    return {
      ...ref,
      node: node.view?.name ?? ref.node,
      ...record,
      status: worstOf([...states, ...nodeStates].map(({ status }) => status)),
      suspect: stored.suspect,
      states,
      nodeStates,
      nodeAddress: node.view?.address ?? "",
      createRevision: entry.createRevision,
      modRevision: entry.modRevision,
    };
  }

  /** The instance's registered checks with their states, and one more check while it is in maintenance. */
  #ownChecksOf(instance: StoredInstance): readonly CheckView[] {
    const views = instance.record.checks.map((definition) => this.#ownCheck(instance, definition));

    const maintenanceCheck = maintenance(instance.ref.instance);
    const maintenanceState = instance.states.get(maintenanceCheck.check);
    if (maintenanceState === undefined) return views;
    return [...views, viewOf(maintenanceCheck, maintenanceState, instance.entry, this.#aliasTarget)];
  }

  #ownCheck({ entry, states, storesExpiry }: StoredInstance, definition: CheckDefinition): CheckView {
    // A state that is left from an earlier check of another kind counts as missing. A check without a state is critical.
    const stored = states.get(definition.check);
    const state = stored !== undefined && isOfKind(definition, stored) ? stored : undefined;
    const view = viewOf(definition, state, entry, this.#aliasTarget);
    if (definition.kind !== "ttl" || !storesExpiry) return view;

    // This check gets its state only with its first report. Until then it has no output, instead of "TTL expired".
    // Its `createRevision` is the instance's, so that the first report does not change it.
    return { ...view, output: state?.output ?? "", createRevision: entry.createRevision };
  }

  /** The checks of the node that count for an instance's health. */
  #nodeChecksFor({ ref, entry }: StoredInstance): readonly CheckView[] {
    const { checks } = this.node(ref.node);
    if (!keys.sameNode(ref.node, keys.agentNode)) return checks;

    // Many machines share `agentNode`, the default node, so its checks do not count. The exception is for checks that
    // version 0.1.0 stored. The migration knows them, and says how old an instance must be to be affected (S12).
    return checks.filter((view) => {
      const cutoff = this.#cutoffRevisions.get(view) ?? cutoffRevisionOf(this.#reads, view);
      this.#cutoffRevisions.set(view, cutoff);
      return entry.createRevision < cutoff;
    });
  }

  /**
   * The statuses of the instance or node whose status an alias check copies. The alias checks of that target are left
   * out, so that aliases cannot form a cycle. If the alias is pinned to a service, an instance of another service
   * counts as missing.
   */
  readonly #aliasTarget: AliasTarget = ({ node, instance }, requiredService) => {
    if (instance === null) {
      const { view, checks } = this.node(node);
      return view === null ? null : statusesWithoutAliases(checks);
    }

    const target = this.#storedInstance(node, instance);
    if (target === null || (requiredService !== null && target.ref.service !== requiredService)) return null;
    const checks = target.record.checks.filter(({ kind }) => kind !== "alias");
    const { states, nodeStates } = this.#view({ ...target, record: { ...target.record, checks } });
    return statusesWithoutAliases([...states, ...nodeStates]);
  };

  // --- nodes ---

  /** A node with its checks. `agentNode` exists without being registered. */
  node(node: NodeName): NodeWithChecks {
    const name = node.toLowerCase();
    const alreadyRead = this.#nodes.get(name);
    if (alreadyRead !== undefined) return alreadyRead;

    const entry = this.#reads.get(keys.nodeKey(node));
    const record = entry === null ? null : decodeNode(entry.value);
    const view = record === null || entry === null ? implicitNode(node) : nodeView(record, entry);

    // An alias check of this node may lead back to this node. The node is therefore first noted without checks, which
    // ends the recursion. Only in such a cycle does an alias miss the checks of its target's node.
    this.#nodes.set(name, { view, checks: [] });
    const bytesBefore = this.scanner.bytes;
    const checks = [...this.#nodeChecks(node)];
    this.#nodeBytes += (entry?.value.length ?? 0) + this.scanner.bytes - bytesBefore;
    this.#nodes.set(name, { view, checks });
    return { view, checks };
  }

  /** The nodes on which these instances run, each once. */
  nodesOf(instances: readonly InstanceView[]): readonly NodeView[] {
    const names = new Map(instances.map(({ node }) => [node.toLowerCase(), node]));
    return [...names.values()].map((name) => this.node(name).view).filter((view) => view !== null);
  }

  *#nodeChecks(node: NodeName): Generator<CheckView, void> {
    for (const entry of this.scanner.each(keys.nodeChecksRange(node).key)) {
      const check = decodeNodeCheck(entry.value);
      if (check === null) continue;
      // The state of a ttl check has its own key, so that it can expire. Other states are stored with the definition.
      const { definition, state } = check;
      const stored =
        definition.kind === "ttl" ? this.#nodeTtlState(node, definition) : { ...state, ...revisionsOf(entry) };
      yield viewOf(definition, stored, entry, this.#aliasTarget);
    }
  }

  #nodeTtlState(node: NodeName, { check }: CheckDefinition): StoredState | undefined {
    const entry = this.#reads.get(keys.nodeStateKey(node, check));
    this.#nodeBytes += entry?.value.length ?? 0;
    return entry === null ? undefined : (stateIn(entry) ?? undefined);
  }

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

  /** The size of the nodes that were read, with their checks. */
  get nodeBytes(): number {
    return this.#nodeBytes;
  }
}

const statusesWithoutAliases = (checks: readonly CheckView[]): readonly CheckStatus[] =>
  checks.filter(({ definition }) => definition.kind !== "alias").map(({ status }) => status);

type Revisions = Pick<Entry, "createRevision" | "modRevision">;

const revisionsOf = ({ createRevision, modRevision }: Revisions): Revisions => ({ createRevision, modRevision });

function stateIn(entry: Entry): StoredState | null {
  const state = decodeState(entry.value);
  return state === null ? null : { ...state, ...revisionsOf(entry) };
}

export function stateOf(entry: Entry, ref: InstanceRef): InstanceState | null {
  const state = stateIn(entry);
  return state === null ? null : { ...state, expires: entry.lease !== keys.instanceLease(ref) };
}

/**
 * Whether a stored state fits the kind of this check. A check that is registered again as a ttl check must not inherit
 * a passing state that never expires (S8). A critical state fits even if it never expires, because an expiry would
 * make the check critical too.
 */
export const isOfKind = ({ kind }: CheckDefinition, { status, expires }: InstanceState): boolean =>
  kind === "ttl" ? expires || status === "critical" : !expires;

export const nodeView = (record: NodeRecord, entry: Entry): NodeView => ({ ...record, ...revisionsOf(entry) });

/** The view of a node that is not registered. Only `agentNode` has one. */
export const implicitNode = (node: NodeName): NodeView | null =>
  keys.sameNode(node, keys.agentNode)
    ? { ...agentRecord, createRevision: revision(1), modRevision: revision(1) }
    : null;
