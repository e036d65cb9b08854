/**
 * Keeps the services that were read last, decoded and with their health (SPEC S25).
 *
 * The problem: after one instance has changed, many clients ask for the same service, which may have thousands of
 * instances. So a lookup starts from the cached snapshot, and gets the same result as from a new read:
 *
 * | Since the snapshot was made                       | The lookup reads                  |
 * | ------------------------------------------------- | --------------------------------- |
 * | nothing on which it depends has changed           | no instance                       |
 * | the store's history tells which keys have changed | the changed instances and nodes   |
 * | the history cannot tell, or there is no snapshot  | all that may have changed         |
 *
 * Several replicas may run in one isolate. They share the cache's memory, but no entries.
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
  /**
   * The last change of the service's own keys. `index` can be later, because health also depends on other keys: those
   * of the nodes, and those of the instances whose status an alias check copies.
   */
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

  // The store has changed, but perhaps only in keys on which this service does not depend (S5). The lookup then gets
  // the same objects as before, so their encodings can be reused too.
  const ownLastChange = reads.lastChange(keys.serviceRange(service));
  const hasSameOwnKeys = cached?.ownLastChange === ownLastChange;
  if (hasSameOwnKeys && basisOf(reads, cached.ranges).index === cached.index) {
    cache.set(service, { ...cached, revision });
    return cached;
  }

  const changedKeys = cached === null ? null : keysChangedSince(reads, cached);
  const reader = new Reader(reads);

  // If only a node or the target of an alias has changed, the instances need not be decoded again.
  const stored = hasSameOwnKeys ? cached.stored : decodeInstances(reader, service, cached, changedKeys);
  const views =
    cached === null || changedKeys === null
      ? reader.views(service, stored)
      : reader.updatedViews(service, stored, cached, nodesAmong(changedKeys));

  const { nodes } = reader;
  const [bytes, nodeBytes] = [sizeOfAll(stored), sizeOfAll([...nodes.values()])];
  // An update reads few bytes, however large the service has become. The limit of a new read must still apply.
  if (bytes > limits.services.lookupReadBytes) throw new LimitExceeded();

  const basis = basisOf(reads, reader.ranges());
  const snapshot = { revision, ownLastChange, stored, bytes, views, nodes, nodeBytes, ...basis };
  cache.set(service, snapshot);
  return snapshot;
}

/** Null if the history no longer has the changes, or if there are more changes to examine than instances to read. */
function keysChangedSince(reads: RegistryReads, cached: ServiceSnapshot): readonly ByteString[] | null {
  const changes = changesSince(reads, cached.ranges, cached.revision, cached.stored.length);
  return changes?.map(({ key }) => key) ?? null;
}

const nodesAmong = (changedKeys: readonly ByteString[]): ReadonlySet<string> =>
  new Set(changedKeys.flatMap((key) => keys.nodeOfRow(key) ?? []));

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
  const hasManyChanges = refs.length > cached.stored.length / 4;
  return hasManyChanges ? decoder.allOf(service) : decoder.updated(cached.stored, refs);
}

const sizeOfAll = (all: readonly { readonly bytes: number }[]): number => all.reduce((sum, one) => sum + one.bytes, 0);

// --- where the snapshots are kept ---

const cachesByStore = new WeakMap<RegistryReads, ServiceCache>();

function cacheOf(reads: RegistryReads): ServiceCache {
  const store = reads.source ?? reads;
  return cachesByStore.getOrInsertComputed(store, () => new ServiceCache(reads.object ?? null));
}

interface CachedService {
  readonly cache: ServiceCache;
  readonly snapshot: ServiceSnapshot;
}

/** The entries of all stores in this isolate, weighed in bytes. `ServiceCache.set` limits their total. */
const entries = isolateBudget.createCache<CachedService>(Infinity, Infinity, 1);
let unnamedStores = 0;

/**
 * Small instances have a fixed cost each. For large ones, each stored byte counts twice, because one character above
 * U+00FF makes JavaScript use two bytes for each character of that text.
 */
const estimateMemory = ({ stored, bytes, nodeBytes }: ServiceSnapshot): number =>
  Math.max((1 + stored.length) * limits.services.cachedInstanceBytes, 2 * (bytes + nodeBytes));

/** One store's view of the cache. */
export class ServiceCache {
  readonly #prefix: string;

  /**
   * @param replica the id of the store's Durable Object. Cloudflare stops an object without notice, so its entries stay
   * behind. With this id in their keys, the object's next start replaces them instead of adding to them.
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

  /**
   * Evicts other services until the total is within `cachedServiceBytes`. A service that is larger than that is kept
   * alone, unless the isolate has no memory for it.
   */
  set(service: ServiceName, snapshot: ServiceSnapshot): void {
    const key = this.#prefix + service;
    const bytes = estimateMemory(snapshot);
    entries.delete(key);
    if (bytes > isolateBudget.cacheRoom) return;
    entries.shrinkTo(limits.services.cachedServiceBytes - bytes);
    entries.set(key, { cache: this, snapshot }, bytes);
  }
}
