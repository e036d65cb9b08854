/**
 * Reader: combines the entries of a store to instances, nodes and checks with their health. Each lookup creates its own
 * `Reader`, which reads no node twice. Never reads a clock: whether a lease has ended is known from the log.
 */
import { assert } from "../support/assert.ts";
import { revision, type ByteString, type LeaseId, type Revision } from "../support/brand.ts";
import { limits } from "../support/limits.ts";
import type { Entry } from "../store/shared/entry.ts";
import type { Lease } from "../store/engine/leases/lease.ts";
import type { RangeStretch } from "../store/engine/keys/ranges.ts";
import type { Listing, KeyPage, Unreadable } from "../store/engine/keys/listing.ts";
import type { KeyRange } from "../store/shared/transaction.ts";
import { maintenance, viewOf, worstOf, type StoredState, type AliasTarget } from "./health.ts";
import * as keys from "./keys.ts";
import { countsBefore } from "./migrations/0004-checks-of-all-machines.ts";
import type {
  CheckDefinition,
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

/** The read methods of a store that the registry needs. */
export interface RegistryReads {
  /** The underlying store, if this object only wraps one. Caches are kept for each underlying store. */
  readonly source?: RegistryReads;
  /** The id of the store's Durable Object, if it has one. */
  readonly object?: string | null;
  readonly revision: Revision;
  readonly registryFormat: { readonly originalRevision: number };
  get(key: ByteString): Entry | null;
  list(listing: Listing): KeyPage | Unreadable;
  stretch(range: KeyRange, atMost: number): RangeStretch | null;
  count(prefix: ByteString, atMost: number): number;
  lease(id: LeaseId): Pick<Lease, "heldUntil"> | null;
  leases(after: string, limit: number): readonly Pick<Lease, "id">[];
  leaseKeys(id: LeaseId, limit: number, after?: ByteString): readonly ByteString[];
  /** The newest revision that changed a key of the range. */
  lastChange(range: KeyRange): Revision;
}

/** An instance as it is stored, with the stored states of its checks. */
export interface StoredInstance {
  readonly ref: InstanceRef;
  readonly record: InstanceRecord;
  /** True if an expired ttl check leaves a stored state, so that a check without a state has not reported yet. */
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

interface KnownNode {
  readonly view: NodeView | null;
  readonly checks: readonly CheckView[];
}

export class Reader {
  readonly #reads: RegistryReads;
  readonly #nodes = new Map<string, KnownNode>();
  readonly #countsBefore = new Map<CheckView, number>();
  readonly #services = new Set<ServiceName>();
  /** True if a wanted instance was not found. It could appear in any service, so the answer depends on all of them. */
  #missedInstance = false;
  #bytes = 0;
  #nodeBytes = 0;
  #walkedKeys = 0;
  readonly #target: AliasTarget = (alias, pin) => this.#statusesOf(alias, pin);

  constructor(reads: RegistryReads) {
    this.#reads = reads;
  }

  /** The size of all pages that were read. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The size of the nodes that were read, with their checks. */
  get nodeBytes(): number {
    return this.#nodeBytes;
  }

  /** Whether a listing has read so much that it must continue on its next page. */
  get hasReadEnough(): boolean {
    return this.#bytes > limits.services.lookupPageBytes || this.#walkedKeys >= limits.services.lookupPageKeys;
  }

  /** The key ranges that everything read so far depends on. */
  ranges(): readonly KeyRange[] {
    if (this.#services.size + 3 * this.#nodes.size > limits.services.lookupRanges) {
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

  /** The newest revision that changed any of the ranges. */
  index(ranges: readonly KeyRange[] = this.ranges()): Revision {
    return revision(Math.max(1, ...ranges.map((range) => this.#reads.lastChange(range))));
  }

  /** The instance of one entry. Null if the entry has another form, or if `isWanted` rejects its record. */
  instanceIn(entry: Entry, isWanted: (record: InstanceRecord) => boolean): InstanceView | null {
    const stored = decodeStored(entry.value);
    if (stored === null || !isWanted(stored.record)) return null;
    const ref = keys.serviceKeyOf(entry.key)?.ref;
    return ref === undefined ? null : this.#view({ ref, ...stored, entry, ...this.#states(ref) });
  }

  /** Adds the health that results from the checks, the nodes and the targets of aliases. */
  views(service: ServiceName, found: readonly StoredInstance[]): readonly InstanceView[] {
    this.#services.add(service);
    return found.map((one) => this.#view(one));
  }

  /** The instances of a service in the order of their names, at most `limits.services.instancesPerService`. */
  found(service: ServiceName): readonly StoredInstance[] {
    const states = new Map<string, Map<string, InstanceState>>();
    const suspects = new Set<string>();
    const found: StoredInstance[] = [];
    for (const entry of this.each(keys.serviceRange(service).key)) {
      const key = keys.serviceKeyOf(entry.key);
      if (key === null) continue;
      const own = `${key.ref.node}\0${key.ref.instance}`;
      // In the order of keys, the states of a service come before its instances.
      if (key.type === "state") {
        const state = stateOf(entry, key.ref);
        if (state === null) continue;
        states.set(own, (states.get(own) ?? new Map<string, InstanceState>()).set(key.check, state));
        if (this.#isStateSuspect(entry, key.ref)) suspects.add(own);
      } else {
        const stored = decodeStored(entry.value);
        if (stored === null) continue;
        const mine = states.get(own) ?? new Map<string, InstanceState>();
        const suspect = suspects.has(own) || this.#isSuspect(keys.instanceLease(key.ref));
        found.push({ ref: key.ref, ...stored, entry: revisionsOf(entry), states: mine, suspect });
        if (found.length === limits.services.instancesPerService) break;
      }
    }
    return found;
  }

  /** One instance of any service, found by its lease. */
  instance(node: NodeName, instance: InstanceName): InstanceView | null {
    const found = this.#foundBy(node, instance);
    return found === null ? null : this.#view(found);
  }

  #foundBy(node: NodeName, instance: InstanceName): StoredInstance | null {
    const lease = keys.instanceLease({ node, instance });
    // The service's name is unknown here, so it is taken from a key under the instance's lease. The search starts after
    // the lease's keys that map a check's name to its instance: those sort first, and lack the service's name. The key
    // found may hold a check's state, so the instance's own key is built from the names in it.
    const [key] = this.#reads.leaseKeys(lease, 1, keys.allServices.key);
    const ref = key === undefined ? undefined : keys.serviceKeyOf(key)?.ref;
    const entry = ref === undefined ? null : this.#reads.get(keys.instanceKey(ref));
    const stored = entry === null ? null : decodeStored(entry.value);
    if (ref !== undefined && entry !== null && stored !== null) {
      this.#services.add(ref.service);
      return { ref, ...stored, entry, ...this.#states(ref) };
    }
    this.#missedInstance = true;
    return null;
  }

  #states(ref: InstanceRef): Pick<StoredInstance, "states" | "suspect"> {
    const states = new Map<string, InstanceState>();
    let suspect = this.#isSuspect(keys.instanceLease(ref));
    for (const entry of this.each(keys.statesRange(ref).key)) {
      const key = keys.serviceKeyOf(entry.key);
      const state = key?.type === "state" ? stateOf(entry, key.ref) : null;
      if (key?.type !== "state" || state === null) continue;
      states.set(key.check, state);
      suspect ||= this.#isStateSuspect(entry, ref);
    }
    return { states, suspect };
  }

  #isStateSuspect(entry: Entry, ref: InstanceRef): boolean {
    if (entry.lease === null || entry.lease === keys.instanceLease(ref)) return false;
    return this.#isSuspect(entry.lease);
  }

  #isSuspect(lease: LeaseId): boolean {
    return (this.#reads.lease(lease)?.heldUntil ?? null) !== null;
  }

  #view(found: StoredInstance): InstanceView {
    const { ref, record, entry } = found;
    const node = this.node(ref.node);
    const nodeStates = this.#nodeStatesOf(found);
    const states = this.#checksOf(found);
    return {
      ...ref,
      node: node.view?.name ?? ref.node,
      ...record,
      status: worstOf([...states, ...nodeStates].map(({ status }) => status)),
      suspect: found.suspect,
      states,
      nodeStates,
      nodeAddress: node.view?.address ?? "",
      createRevision: entry.createRevision,
      modRevision: entry.modRevision,
    };
  }

  /**
   * The checks of the node that count for an instance. Most checks of `agentNode`, the default node, do not, because
   * many machines share that node.
   */
  #nodeStatesOf({ ref, entry }: StoredInstance): readonly CheckView[] {
    const { checks } = this.node(ref.node);
    if (!keys.sameNode(ref.node, keys.agentNode)) return checks;
    return checks.filter((view) => {
      const before = this.#countsBefore.get(view) ?? countsBefore(this.#reads, view);
      this.#countsBefore.set(view, before);
      return entry.createRevision < before;
    });
  }

  #checksOf({ ref, record, entry, states, storesExpiry }: StoredInstance): readonly CheckView[] {
    const unreported = storesExpiry ? { status: "critical" as const, output: "", ...revisionsOf(entry) } : undefined;
    const views = record.checks.map((one) => {
      const state = states.get(one.check);
      const counts = state !== undefined && isOfKind(one, state);
      const view = viewOf(one, counts ? state : unreported, entry, this.#target);
      // A ttl check shows the `createRevision` of its instance, because its state may first be stored later.
      return storesExpiry && one.kind === "ttl" ? { ...view, createRevision: entry.createRevision } : view;
    });
    const held = maintenance(ref.instance);
    const reason = states.get(held.check);
    return reason === undefined ? views : [...views, viewOf(held, reason, entry, this.#target)];
  }

  /** A node with its checks. `agentNode` exists without being registered. */
  node(node: NodeName): KnownNode {
    const name = node.toLowerCase();
    const known = this.#nodes.get(name);
    if (known !== undefined) return known;
    const entry = this.#reads.get(keys.nodeKey(node));
    const record = entry === null ? null : decodeNode(entry.value);
    const view = record === null || entry === null ? implicitNode(node) : nodeView(record, entry);
    // Prevents endless recursion: an alias of this node may refer to an instance on it.
    this.#nodes.set(name, { view, checks: [] });
    const bytesBefore = this.#bytes;
    const checks = [...this.#nodeChecks(node)];
    this.#nodeBytes += (entry?.value.length ?? 0) + this.#bytes - bytesBefore;
    this.#nodes.set(name, { view, checks });
    return { view, checks };
  }

  *#nodeChecks(node: NodeName): Generator<CheckView, void> {
    for (const entry of this.each(keys.nodeChecksRange(node).key)) {
      const check = decodeNodeCheck(entry.value);
      if (check === null) continue;
      const { definition, state } = check;
      const stored =
        definition.kind === "ttl" ? this.#nodeState(node, definition) : { ...state, ...revisionsOf(entry) };
      yield viewOf(definition, stored, entry, this.#target);
    }
  }

  #nodeState(node: NodeName, { check }: CheckDefinition): StoredState | undefined {
    const entry = this.#reads.get(keys.nodeStateKey(node, check));
    this.#nodeBytes += entry?.value.length ?? 0;
    return entry === null ? undefined : (stateIn(entry) ?? undefined);
  }

  /**
   * The statuses of the instance or node whose status an alias check copies. The alias checks of that target are left
   * out, so that aliases cannot form a cycle.
   */
  #statusesOf({ node, instance }: Parameters<AliasTarget>[0], pin: string | null): ReturnType<AliasTarget> {
    const own = (views: readonly CheckView[]) =>
      views.filter(({ definition }) => definition.kind !== "alias").map(({ status }) => status);
    if (instance === null) {
      const known = this.node(node);
      return known.view === null ? null : own(known.checks);
    }
    const found = this.#foundBy(node, instance);
    if (found === null || (pin !== null && found.ref.service !== pin)) return null;
    const withoutAliases = found.record.checks.filter(({ kind }) => kind !== "alias");
    const { states, nodeStates } = this.#view({ ...found, record: { ...found.record, checks: withoutAliases } });
    return own([...states, ...nodeStates]);
  }

  /** All entries whose keys begin with `prefix`, read page by page. */
  *each(prefix: ByteString, from: ByteString | null = null): Generator<Entry, void> {
    for (let after = from; ;) {
      const { entries, more } = this.#page(prefix, after);
      yield* entries;
      after = entries.at(-1)?.key ?? null;
      if (!more || after === null) return;
    }
  }

  /**
   * Yields the entries of a range. It also yields some deleted keys, with `entry` null, so that a listing can end its
   * page there.
   * @param size how many keys the first read takes. The number doubles up to a page.
   */
  *walk(
    range: KeyRange,
    size: number = limits.requests.pageKeys,
  ): Generator<{ readonly key: ByteString; readonly entry: Entry | null }, void> {
    for (let [from, most] = [range.key, size]; ; most = Math.min(2 * most, limits.requests.pageKeys)) {
      const stretch = this.#reads.stretch({ key: from, end: range.end }, most);
      if (stretch === null) return;
      const { entries, last } = stretch;
      for (const { key, value } of entries) this.#bytes += key.length + value.length;
      this.#walkedKeys += stretch.keys;
      for (const entry of entries) yield { key: entry.key, entry };
      if (entries.at(-1)?.key !== last) yield { key: last, entry: null };
      if (!stretch.more) return;
      from = keys.after(last);
    }
  }

  /** The first entry after a key. Costs one seek. */
  next(prefix: ByteString, after: ByteString): Entry | null {
    return this.#page(prefix, after, 1).entries[0] ?? null;
  }

  #page(prefix: ByteString, after: ByteString | null, limit: number = limits.requests.pageKeys): KeyPage {
    const bounds = { limit, maxBytes: limits.requests.pageBytes };
    const page = this.#reads.list({ prefix, ...bounds, ...(after === null ? {} : { after }) });
    assert(page.type === "page", "the current revision is readable");
    for (const { key, value } of page.entries) this.#bytes += key.length + value.length;
    return page;
  }
}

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
 * S8: whether a stored state fits the kind of this check. A ttl check must not inherit a passing state that never
 * expires.
 */
export const isOfKind = ({ kind }: CheckDefinition, { status, expires }: InstanceState): boolean =>
  kind === "ttl" ? expires || status === "critical" : !expires;

const nodeView = (record: NodeRecord, entry: Entry): NodeView => ({ ...record, ...revisionsOf(entry) });

export const implicitNode = (node: NodeName): NodeView | null =>
  keys.sameNode(node, keys.agentNode)
    ? { ...agentRecord, createRevision: revision(1), modRevision: revision(1) }
    : null;

export { nodeView };
