/**
 * Lookups: answers questions about services, nodes and checks from a replica's store. Each answer has an index, which
 * is the revision of its last change, and the key ranges that it depends on. A change outside these ranges does not
 * affect the answer (SPEC S5).
 */
import type { ByteString, RegionName, Revision } from "../support/brand.ts";
import { limits } from "../support/limits.ts";
import type { Entry } from "../store/shared/entry.ts";
import { serviceSpace } from "../store/shared/key-space.ts";
import { covers, prefixRange, type KeyRange } from "../store/shared/transaction.ts";
import { unlessExceeded } from "./bounded-reads.ts";
import { ServiceCache, type ServiceSnapshot } from "./cache.ts";
import { isInMaintenance, needsChecker } from "./health.ts";
import * as keys from "./keys.ts";
import type {
  CheckName,
  LocatedCheck,
  CheckStatus,
  CheckView,
  InstanceName,
  InstanceView,
  Lookup,
  NodeName,
  NodeView,
  ServiceName,
} from "./model.ts";
import { Reader, nodeView, implicitNode, type RegistryReads } from "./reader.ts";
import { decodeInstance, decodeNode } from "./records.ts";
import { select } from "./selection.ts";

export type { RegistryReads } from "./reader.ts";

/** What every answer depends on. */
export interface LookupBasis {
  /** The newest revision that changed any of the ranges. */
  readonly index: Revision;
  readonly ranges: readonly KeyRange[];
}

export interface ServiceSummary {
  readonly name: ServiceName;
  /** The service's name as the owner of its first instance wrote it, if it has capital letters. */
  readonly spelling?: string;
  /** The number of instances, counted up to `limits.services.instancesPerLookup`. */
  readonly instances: number;
  /** The sorted tags of its instances; of a very large service, of the first instances. */
  readonly tags: readonly string[];
  /** The number of its instances by status. Set by `withHealth`, unless the service alone exceeds a lookup's limits. */
  readonly health?: Readonly<Record<CheckStatus, number>>;
}

type WithBasis<Fields> = Fields & LookupBasis;
/** `nodes` has the nodes on which the instances run. */
export type InstancesFound = WithBasis<{
  readonly instances: readonly InstanceView[];
  readonly nodes: readonly NodeView[];
  readonly more: boolean;
}>;
export type ServicesFound = WithBasis<{ readonly services: readonly ServiceSummary[]; readonly more: boolean }>;
export type NodesFound = WithBasis<{ readonly nodes: readonly NodeView[]; readonly more: boolean }>;
export type NodeFound = WithBasis<{
  readonly node: NodeView | null;
  readonly instances: readonly InstanceView[];
  readonly checks: readonly CheckView[];
  readonly more: boolean;
}>;
/** `next` is the `after` of the next page; null on the last page. */
export type ChecksFound = WithBasis<{ readonly checks: readonly LocatedCheck[]; readonly next: ByteString | null }>;
export type InstanceFound = WithBasis<{
  readonly instance: InstanceView | null;
  readonly nodes: readonly NodeView[];
}>;
/** `instance` is the one that the check belongs to; null for a check of a node. */
export type CheckFound = WithBasis<{ readonly check: LocatedCheck | null; readonly instance: InstanceView | null }>;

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

const basisOf = (reader: Reader, ranges = reader.ranges()): LookupBasis => ({ index: reader.index(ranges), ranges });

export function findInstances(reads: RegistryReads, lookup: Lookup): InstancesFound {
  const { views, nodes, index, ranges } = snapshotOf(reads, lookup.service);
  const selected = select(views, lookup);
  const names = new Set(selected.instances.map(({ node }) => node.toLowerCase()));
  return { ...selected, nodes: [...nodes].filter(([name]) => names.has(name)).map(([, view]) => view), index, ranges };
}

const caches = new WeakMap<RegistryReads, ServiceCache>();

/** Reads a service, or returns it from the cache if nothing in it has changed. */
function snapshotOf(reads: RegistryReads, service: ServiceName): ServiceSnapshot {
  const cache = caches.get(reads.source ?? reads) ?? new ServiceCache(reads.object ?? null);
  caches.set(reads.source ?? reads, cache);
  const known = cache.get(service);
  const at = reads.revision;
  if (known?.at === at) return known;
  const changed = reads.lastChange(keys.serviceRange(service));
  const reader = new Reader(reads);
  // S5: equal indexes mean equal answers. The same views are returned, so they need not be encoded again.
  if (known?.changed === changed && reader.index(known.ranges) === known.index) {
    cache.set(service, { ...known, at });
    return known;
  }
  const found = known?.changed === changed ? known.found : reader.found(service);
  const bytes = found === known?.found ? known.bytes : reader.bytes;
  const views = reader.views(service, found);
  const nodes = new Map(nodesOf(reader, views).map((view) => [view.name.toLowerCase(), view]));
  const whole = { at, changed, found, bytes, views, nodes, nodeBytes: reader.nodeBytes, ...basisOf(reader) };
  cache.set(service, whole);
  return whole;
}

function nodesOf(reader: Reader, instances: readonly InstanceView[]): readonly NodeView[] {
  const names = new Map(instances.map(({ node }) => [node.toLowerCase(), node]));
  return [...names.values()].map((name) => reader.node(name).view).filter((view) => view !== null);
}

/** Services with at least one instance, in the order of names. */
export function findServices(
  reads: RegistryReads,
  limit: number,
  afterName: ServiceName | null,
  prefix = "",
): ServicesFound {
  const range = keys.servicesRange(prefix);
  const reader = new Reader(reads);
  const found: ServiceSummary[] = [];
  const basis = basisOf(reader, [range]);
  // No stored key equals the lower bound of `range`, so the search can begin after that bound.
  let after = afterName === null || endOf(afterName) < range.key ? range.key : endOf(afterName);
  for (;;) {
    const next = reader.next(serviceSpace, after);
    if (next === null || !covers(range, next.key)) return { services: found, more: false, ...basis };
    const name = keys.serviceKeyOf(next.key)?.ref.service;
    // Skips all keys of the service. A key that belongs to no service is skipped alone.
    after = name === undefined ? next.key : endOf(name);
    if (name === undefined) continue;
    const own = keys.instancesPrefix(name);
    const instances = reads.count(own, limits.services.instancesPerLookup);
    // The state of a check may outlive its instance, until its own ttl ends.
    if (instances === 0) continue;
    if (found.length === limit || (found.length > 0 && reader.hasReadEnough))
      return { services: found, more: true, ...basis };
    found.push({ name, instances, ...summaryOf(reader, own) });
  }
}

/** Counts the instances of a page of services by status. The page gets shorter if that reads too much. */
export function withHealth(reads: RegistryReads, page: ServicesFound, withoutMaintenance = false): ServicesFound {
  // Health also depends on the checks of nodes, and an alias check may copy the status of any service's instance.
  const basis = basisOf(new Reader(reads), [keys.allServices, keys.allNodes, keys.allNodeChecks, keys.allNodeStates]);
  const services: ServiceSummary[] = [];
  let bytes = 0;
  for (const summary of page.services) {
    const whole =
      bytes > limits.services.lookupPageBytes ? null : unlessExceeded(() => snapshotOf(reads, summary.name));
    // The next page begins with this service. If it is already the first of this page, it is returned without counts,
    // so that it does not block the rest of the list.
    if (whole === null) return { services: services.length > 0 ? services : [summary], more: true, ...basis };
    const health = { passing: 0, warning: 0, critical: 0 };
    for (const view of whole.views) if (!withoutMaintenance || !isInMaintenance(view)) health[view.status] += 1;
    services.push({ ...summary, instances: whole.views.length, health });
    bytes += whole.bytes;
  }
  return { services, more: page.more, ...basis };
}

/** A place after all keys of the service, and before those of the next service. */
const endOf = (service: ServiceName): ByteString => keys.serviceRange(service).end ?? keys.serviceRange(service).key;

function summaryOf(reader: Reader, prefix: ByteString): Pick<ServiceSummary, "spelling" | "tags"> {
  const tags = new Set<string>();
  const spellings: string[] = [];
  let left: number = limits.services.instancesPerLookup;
  const lastByte = reader.bytes + limits.services.lookupReadBytes / 2;
  for (const { value } of reader.each(prefix)) {
    const record = decodeInstance(value);
    for (const tag of record?.tags ?? []) tags.add(tag);
    if (record?.spelling !== undefined) spellings.push(record.spelling);
    left -= 1;
    if (left === 0 || reader.bytes > lastByte || tags.size >= limits.services.instancesPerLookup) break;
  }
  const [spelling] = spellings;
  return { tags: [...tags].toSorted(), ...(spelling === undefined ? {} : { spelling }) };
}

export function findNodes(reads: RegistryReads, limit: number, after: NodeName | null): NodesFound {
  const reader = new Reader(reads);
  const basis = basisOf(reader, [keys.allNodes]);
  const nodes: NodeView[] = [];
  for (const view of nodesAfter(reader, after)) {
    if (nodes.length === limit || (nodes.length > 0 && reader.hasReadEnough)) return { nodes, more: true, ...basis };
    nodes.push(view);
  }
  return { nodes, more: false, ...basis };
}

/** The nodes in the order of their keys. The default node `agentNode` is among them even if it is not registered. */
function* nodesAfter(reader: Reader, after: NodeName | null): Generator<NodeView, void> {
  const [from, agentKey] = [after === null ? null : keys.nodeKey(after), keys.nodeKey(keys.agentNode)];
  let agent = from !== null && from >= agentKey ? null : implicitNode(keys.agentNode);
  for (const entry of reader.each(keys.allNodes.key, from)) {
    const record = decodeNode(entry.value);
    if (record === null) continue;
    if (agent !== null && entry.key > agentKey) yield agent;
    if (entry.key >= agentKey) agent = null;
    yield nodeView(record, entry);
  }
  if (agent !== null) yield agent;
}

/**
 * A node with its checks and its instances, in the order of their names, as many as fit in one answer.
 * @param last the last instance of the previous page.
 */
export function findNode(reads: RegistryReads, node: NodeName, last: InstanceName | null = null): NodeFound {
  const reader = new Reader(reads);
  const { view, checks } = reader.node(node);
  const instances: InstanceView[] = [];
  let [bytes, more] = [0, false];
  for (const instance of instancesOn(reads, reader, node, last)) {
    bytes += JSON.stringify(instance).length;
    more = instances.length > 0 && bytes > limits.services.lookupBytes;
    if (more) break;
    instances.push(instance);
  }
  // The next instance of this node may belong to any service, so the answer depends on all of them.
  const ranges = [keys.allServices, ...reader.ranges().filter(isOfNodes)];
  return { node: view, instances, checks, more, ...basisOf(reader, ranges) };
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
    const own = leases.filter(({ id }) => id.startsWith(prefix));
    for (const { id } of own) {
      const instance = reader.instance(node, id.slice(prefix.length) as InstanceName);
      if (instance !== null) yield instance;
    }
    after = own.at(-1)?.id ?? "";
    if (own.length < limits.requests.pageKeys) return;
  }
}

const isOfNodes = ({ key }: KeyRange): boolean => key < keys.allServices.key;

export function findInstance(reads: RegistryReads, node: NodeName, instance: InstanceName): InstanceFound {
  const reader = new Reader(reads);
  const found = reader.instance(node, instance);
  // The instance may be registered under any service later, so the answer depends on all of them.
  if (found === null) return { instance: null, nodes: [], ...basisOf(reader, [keys.allServices]) };
  return { instance: found, nodes: nodesOf(reader, [found]), ...basisOf(reader) };
}

const ofNode = (node: NodeName, view: CheckView): LocatedCheck => ({
  node,
  service: null,
  instance: null,
  region: null,
  tags: [],
  view,
});

const ofInstance = ({ node, service, instance, region, tags }: InstanceView, view: CheckView): LocatedCheck => ({
  node,
  service,
  instance,
  region,
  tags,
  view,
});

/**
 * Finds a check by its name: among the node's checks, in the instance that the name suggests, or in the index of check
 * names. For a check of an instance, the answer's `index` is simply the current revision. Finding a service's last
 * change would cost a pass over all its keys, and this lookup serves heartbeats, whose clients never see `index`.
 */
export function findCheck(reads: RegistryReads, node: NodeName, check: CheckName): CheckFound {
  const reader = new Reader(reads);
  const known = reader.node(node);
  const own = known.checks.find(({ definition }) => definition.check === check);
  if (own !== undefined) {
    return { check: ofNode(known.view?.name ?? node, own), instance: null, ...basisOf(reader) };
  }
  const index = reads.revision;
  for (const instance of [...keys.instancesNamedBy(check), ...indexed(reads, node, check)]) {
    const found = reader.instance(node, instance);
    const view = found?.states.find(({ definition }) => definition.check === check);
    if (found !== null && view !== undefined) {
      return { check: ofInstance(found, view), instance: found, index, ranges: reader.ranges() };
    }
  }
  return { check: null, instance: null, index, ranges: [keys.allServices, keys.nodeChecksRange(node)] };
}

function indexed(reads: RegistryReads, node: NodeName, check: CheckName): readonly InstanceName[] {
  const entry = reads.get(keys.checkIndexKey(node, check));
  const named = entry === null ? null : keys.indexedInstance(entry.value);
  return named === null ? [] : [named];
}

export interface ChecksWanted {
  readonly status: CheckStatus | null;
  readonly region: RegionName | null;
  /** Only checks that the Checker, the object that runs health checks, must run or watch (`needsChecker`). */
  readonly activeOnly: boolean;
  readonly limit: number;
  readonly after: ByteString | null;
}

/**
 * Lists a page of checks: first those of nodes, then those of instances. The last instance of a page may exceed `limit`
 * with its checks, and a page may be empty. The lookup is refused only if one instance or node alone exceeds the limits
 * of a lookup, and never with `activeOnly` (SPEC L11).
 */
export function findChecks(reads: RegistryReads, wanted: ChecksWanted): ChecksFound {
  const reader = new Reader(reads);
  const basis = basisOf(reader, [keys.allServices, keys.allNodeChecks, keys.allNodeStates]);
  const checks: LocatedCheck[] = [];
  let done: ByteString | null = null;
  for (const { key, read } of eachOwner(reader, wanted)) {
    const refs: readonly LocatedCheck[] | null = done === null && !wanted.activeOnly ? read() : unlessExceeded(read);
    // The limit is reached, so the next page begins with this instance or node. If it is already the first of this
    // page, it is skipped, so that it does not keep the Checkers from listing all other checks.
    if (refs === null) return { checks, next: done ?? key, ...basis };
    checks.push(...refs.filter((ref) => isWanted(ref, wanted)));
    if (checks.length >= wanted.limit || reader.hasReadEnough) return { checks, next: key, ...basis };
    done = key;
  }
  return { checks, next: null, ...basis };
}

/**
 * One step of a list of checks: a node's check, an instance with all its checks, or a key without checks. A page ends only
 * between steps, and `key` is then its cursor. With `limit` 5, two instances of 3 checks each make one page of 6.
 */
interface Owner {
  readonly key: ByteString;
  readonly read: () => readonly LocatedCheck[];
}

const noChecks = (): readonly LocatedCheck[] => [];

const restOf = (range: KeyRange, after: ByteString | null): KeyRange =>
  after === null || after < range.key ? range : { ...range, key: keys.after(after) };

/** Reads one instance at a time, so that a page can end within a service. */
function* eachOwner(reader: Reader, { after, activeOnly }: ChecksWanted): Generator<Owner, void> {
  for (const { key, entry } of reader.walk(restOf(keys.allNodeChecks, after))) {
    yield { key, read: entry === null ? noChecks : () => nodeCheckAt(reader, key) };
  }
  for (let from = after; ;) {
    const first = yield* untilEntry(reader, restOf(keys.allServices, from));
    if (first === null) return;
    const service = keys.serviceKeyOf(first)?.ref.service;
    const own = service === undefined ? null : prefixRange(keys.instancesPrefix(service));
    let isEmpty = true;
    for (const { key, entry } of own === null ? [] : reader.walk(first > own.key ? { ...own, key: first } : own)) {
      isEmpty = false;
      yield { key, read: entry === null ? noChecks : () => checksIn(reader, entry, activeOnly) };
    }
    // `first` is not the key of a service, or is a state that has outlived its instance. A page may still end there.
    if (isEmpty) yield { key: first, read: noChecks };
    from = service === undefined ? first : endOf(service);
  }
}

/** Passes over deleted keys. @returns the first key of the range that exists, or null. */
function* untilEntry(reader: Reader, range: KeyRange): Generator<Owner, ByteString | null> {
  for (const { key, entry } of reader.walk(range, 1)) {
    if (entry !== null) return key;
    yield { key, read: noChecks };
  }
  return null;
}

function nodeCheckAt(reader: Reader, key: ByteString): readonly LocatedCheck[] {
  const named = keys.nodeCheckOf(key);
  if (named === null) return [];
  const { view, checks } = reader.node(named.node);
  const own = checks.filter(({ definition }) => definition.check === named.check);
  return own.map((one) => ofNode(view?.name ?? named.node, one));
}

function checksIn(reader: Reader, entry: Entry, activeOnly: boolean): readonly LocatedCheck[] {
  const instance = reader.instanceIn(entry, ({ checks }) => !activeOnly || checks.some(needsChecker));
  return instance?.states.map((one) => ofInstance(instance, one)) ?? [];
}

const isWanted = ({ view, region }: LocatedCheck, wanted: ChecksWanted): boolean =>
  (wanted.status === null || view.status === wanted.status) &&
  (wanted.region === null || region === wanted.region) &&
  (!wanted.activeOnly || needsChecker(view.definition));
