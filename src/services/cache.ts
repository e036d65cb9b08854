/**
 * Cache of the services that were read last. After a change many clients ask for the same service, and its instances
 * are read and decoded only once. An entry is used only at the same revision, or while the service has not changed, so
 * it equals what a new read would return. All stores of an isolate share its memory, but no entries.
 */
import type { Revision } from "../support/brand.ts";
import { limits } from "../support/limits.ts";
import { isolateBudget } from "../support/memory/memory-budget.ts";
import type { RegistryReads } from "./bounded-reads.ts";
import type { StoredInstance } from "./instance-decoder.ts";
import * as keys from "./keys.ts";
import type { InstanceView, NodeView, ServiceName } from "./model.ts";
import { basisOf, Reader, type LookupBasis } from "./reader.ts";

/** A service with all of its instances, at one revision of the store. */
export interface ServiceSnapshot extends LookupBasis {
  /** The store's revision when the snapshot was last known to be current. */
  readonly revision: Revision;
  /** The last change of the service's own keys. `index` also covers its nodes, and the targets of its alias checks. */
  readonly ownLastChange: Revision;
  /** The instances as decoded from the service's own keys. */
  readonly stored: readonly StoredInstance[];
  /** The size of those keys and their values. */
  readonly bytes: number;
  /** The instances with their health. */
  readonly views: readonly InstanceView[];
  /** The nodes of the instances, by their names in lower case. */
  readonly nodes: ReadonlyMap<string, NodeView>;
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

  // If only a node or the target of an alias has changed, the instances need not be decoded again.
  const reader = new Reader(reads);
  const stored = hasSameOwnKeys ? cached.stored : reader.decoder.allOf(service);
  const bytes = hasSameOwnKeys ? cached.bytes : reader.scanner.bytes;

  const views = reader.views(service, stored);
  const nodes = new Map(reader.nodesOf(views).map((view) => [view.name.toLowerCase(), view]));
  const basis = basisOf(reads, reader.ranges());
  const snapshot = { revision, ownLastChange, stored, bytes, views, nodes, nodeBytes: reader.nodeBytes, ...basis };
  cache.set(service, snapshot);
  return snapshot;
}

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
