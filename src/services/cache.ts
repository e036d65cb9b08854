/**
 * Cache of the services that were read last. After a change many clients ask for the same service, and its instances
 * are read and decoded only once. An entry is used only at the same revision, or while the service has not changed, so
 * it equals what a new read would return. All stores of an isolate share its memory, but no entries.
 */
import type { Revision } from "../support/brand.ts";
import { limits } from "../support/limits.ts";
import { isolateBudget } from "../support/memory/memory-budget.ts";
import type { KeyRange } from "../store/shared/transaction.ts";
import type { InstanceView, NodeView, ServiceName } from "./model.ts";
import type { StoredInstance } from "./reader.ts";

/** A service with all of its instances, at one revision of the store. */
export interface ServiceSnapshot {
  /** The store's revision when the service was read. */
  readonly at: Revision;
  /** The revision of the last change of the service's own keys. */
  readonly changed: Revision;
  readonly found: readonly StoredInstance[];
  /** The stored size of `found`. */
  readonly bytes: number;
  readonly views: readonly InstanceView[];
  readonly nodes: ReadonlyMap<string, NodeView>;
  /** The stored size of the nodes and their checks. */
  readonly nodeBytes: number;
  readonly index: Revision;
  readonly ranges: readonly KeyRange[];
}

interface CachedService {
  readonly cache: ServiceCache;
  readonly snapshot: ServiceSnapshot;
}

/** The entries of all stores in this isolate, by replica and service. Their weights are bytes of memory. */
const entries = isolateBudget.createCache<CachedService>(Infinity, Infinity, 1);
let unnamedStores = 0;

/** One character above U+00FF doubles the memory of a whole text, so each stored byte counts twice. */
const estimateMemory = ({ found, bytes, nodeBytes }: ServiceSnapshot): number =>
  Math.max((1 + found.length) * limits.services.cachedInstanceBytes, 2 * (bytes + nodeBytes));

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

  /** A service above `cachedServiceBytes` is cached alone, if the buffers leave room for it. */
  set(service: ServiceName, snapshot: ServiceSnapshot): void {
    const key = this.#prefix + service;
    const bytes = estimateMemory(snapshot);
    entries.delete(key);
    if (bytes > isolateBudget.cacheRoom) return;
    entries.shrinkTo(limits.services.cachedServiceBytes - bytes);
    entries.set(key, { cache: this, snapshot }, bytes);
  }
}
