/**
 * Cache of the services that were read last. After a change many clients ask for the same service, and its instances
 * are read and decoded only once. An entry is used only at the same revision, or while the service has not changed, so
 * it equals what a new read would return. Each store has its own cache.
 */
import type { Revision } from "../support/brand.ts";
import { limits } from "../support/limits.ts";
import { Lru } from "../support/memory/lru.ts";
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
  readonly index: Revision;
  readonly ranges: readonly KeyRange[];
}

/** The cache entries of all stores in this isolate. The entries of an evicted replica go first: nothing reads them. */
const entries = new Lru<ServiceSnapshot>(Infinity, limits.services.cachedInstances);
let caches = 0;

export class ServiceCache {
  readonly #prefix: string;

  constructor() {
    caches += 1;
    this.#prefix = `${caches} `;
  }

  get(service: ServiceName): ServiceSnapshot | null {
    return entries.get(this.#prefix + service);
  }

  set(service: ServiceName, whole: ServiceSnapshot): void {
    // Large instances count once for each KiB.
    const weight = 1 + Math.max(whole.found.length, Math.floor(whole.bytes / 1024));
    entries.set(this.#prefix + service, whole, Math.min(weight, limits.services.cachedInstances));
  }
}
