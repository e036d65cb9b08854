/**
 * Cache of the services that were read last. After a change many clients ask for the same service, and its instances
 * are read and decoded only once. The history tells which instances and nodes have changed since an entry was made, and
 * only those are read again. The result equals what a new read would return (SPEC S25). All stores of an isolate share
 * the cache's memory, but no entries.
 */
import type { ByteString, Revision } from "../support/brand.ts";
import { limits } from "../support/limits.ts";
import { isolateBudget } from "../support/memory/memory-budget.ts";
import { LimitExceeded, type RegistryReads } from "./bounded-reads.ts";
import type { StoredInstance } from "./instance-decoder.ts";
import * as keys from "./keys.ts";
import type { ServiceName } from "./model.ts";
import { changesSince } from "./range-changes.ts";
import { basisOf, Reader, type EarlierRead, type LookupBasis } from "./reader.ts";

/** A service with all of its instances, at one revision of the store. */
export interface ServiceSnapshot extends LookupBasis, EarlierRead {
  /** The store's revision when the snapshot was last known to be current. */
  readonly revision: Revision;
  /** The last change of the service's own keys. `index` also covers its nodes, and the targets of its alias checks. */
  readonly ownLastChange: Revision;
  /** The stored size of the instances. */
  readonly bytes: number;
  /** The stored size of the nodes and their checks. */
  readonly nodeBytes: number;
}

/** The current state of a service. Reads from the store only what may have changed since the cached snapshot. */
export function snapshotOf(reads: RegistryReads, service: ServiceName): ServiceSnapshot {
  const cache = cacheOf(reads);
  const cached = cache.get(service);
  const { revision } = reads;
  if (cached?.revision === revision) return cached;

  // The store has changed, but perhaps in other keys. The same views are then returned, and need not be encoded again,
  // because equal indexes mean equal answers (S5).
  const ownLastChange = reads.lastChange(keys.serviceRange(service));
  const hasSameOwnKeys = cached?.ownLastChange === ownLastChange;
  if (hasSameOwnKeys && basisOf(reads, cached.ranges).index === cached.index) {
    cache.set(service, { ...cached, revision });
    return cached;
  }

  const changes = cached === null ? null : changesSince(reads, cached.ranges, cached.revision, cached.stored.length);
  const changedKeys = changes?.map(({ key }) => key) ?? null;
  const reader = new Reader(reads);

  // If only a node or the target of an alias has changed, the instances need not be decoded again.
  const stored = hasSameOwnKeys ? cached.stored : decodeInstances(reader, service, cached, changedKeys);
  const views =
    cached === null || changedKeys === null
      ? reader.views(service, stored)
      : reader.updatedViews(service, stored, cached, new Set(changedKeys.flatMap((key) => keys.nodeOfRow(key) ?? [])));

  const { nodes } = reader;
  const [bytes, nodeBytes] = [sizeOfAll(stored), sizeOfAll([...nodes.values()])];
  // A service that grows step by step must not pass the limit that applies to a new read.
  if (bytes > limits.services.lookupReadBytes) throw new LimitExceeded();

  const basis = basisOf(reads, reader.ranges());
  const snapshot = { revision, ownLastChange, stored, bytes, views, nodes, nodeBytes, ...basis };
  cache.set(service, snapshot);
  return snapshot;
}

/** @param changedKeys the keys that have changed since `cached` was read. Null if they are unknown. */
function decodeInstances(
  { decoder }: Reader,
  service: ServiceName,
  cached: ServiceSnapshot | null,
  changedKeys: readonly ByteString[] | null,
): readonly StoredInstance[] {
  if (cached === null || changedKeys === null) return decoder.allOf(service);
  const refs = changedKeys.flatMap((key) => keys.serviceKeyOf(key)?.ref ?? []).filter((ref) => ref.service === service);
  // One pass over a service is several times cheaper for each instance than a read of its own.
  return 4 * refs.length > cached.stored.length ? decoder.allOf(service) : decoder.updated(cached.stored, refs);
}

const sizeOfAll = (all: readonly { readonly bytes: number }[]): number => all.reduce((sum, one) => sum + one.bytes, 0);

const cachesByStore = new WeakMap<RegistryReads, ServiceCache>();

function cacheOf(reads: RegistryReads): ServiceCache {
  const store = reads.source ?? reads;
  const cache = cachesByStore.get(store) ?? new ServiceCache(reads.object ?? null);
  cachesByStore.set(store, cache);
  return cache;
}

interface CachedService {
  readonly cache: ServiceCache;
  readonly snapshot: ServiceSnapshot;
}

/** The entries of all stores in this isolate. `ServiceCache.set` limits them. A weight of 1 is 1 byte of memory. */
const entries = isolateBudget.createCache<CachedService>(Infinity, Infinity, 1);
let unnamedStores = 0;

/** One character above U+00FF doubles the memory of a whole text, so each stored byte counts twice. */
const estimateMemory = ({ stored, bytes, nodeBytes }: ServiceSnapshot): number =>
  Math.max((1 + stored.length) * limits.services.cachedInstanceBytes, 2 * (bytes + nodeBytes));

/** One store's view of the cache. */
export class ServiceCache {
  readonly #prefix: string;

  /**
   * @param replica the id of the store's Durable Object. The platform gives no notice of an eviction. So each start
   * uses the same keys, and replaces the entries of the start before it.
   */
  constructor(replica: string | null) {
    if (replica === null) unnamedStores += 1;
    this.#prefix = `${replica ?? unnamedStores} `;
  }

  get(service: ServiceName): ServiceSnapshot | null {
    const key = this.#prefix + service;
    const entry = entries.get(key);
    if (entry?.cache === this) return entry.snapshot;
    // An entry of an earlier start is not used, because the object's storage may have been restored since.
    entries.delete(key);
    return null;
  }

  /** A service above `cachedServiceBytes` evicts all others. One above the isolate's `cacheRoom` is not cached. */
  set(service: ServiceName, snapshot: ServiceSnapshot): void {
    const key = this.#prefix + service;
    const bytes = estimateMemory(snapshot);
    entries.delete(key);
    if (bytes > isolateBudget.cacheRoom) return;
    entries.shrinkTo(limits.services.cachedServiceBytes - bytes);
    entries.set(key, { cache: this, snapshot }, bytes);
  }
}
