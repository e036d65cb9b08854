/**
 * Limits the work of one lookup of services: the keys that it passes over, deleted ones included, and the bytes that it
 * reads (SPEC L11). A lookup that exceeds a limit is refused as a whole, and never gets an incomplete page.
 */
import type { Store } from "../store/store.ts";
import type { Lease } from "../store/engine/leases/lease.ts";
import type { RangeStretch } from "../store/engine/keys/ranges.ts";
import type { Listing, KeyPage, Unreadable } from "../store/engine/keys/listing.ts";
import type { Entry } from "../store/shared/entry.ts";
import { prefixRange, type KeyRange } from "../store/shared/transaction.ts";
import type { ByteString, LeaseId, Revision } from "../support/brand.ts";
import { limits } from "../support/limits.ts";
import { lastChangeOf } from "./range-changes.ts";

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
  /** Reads up to `atMost` keys from the start of a range. Deleted keys count, too. */
  stretch(range: KeyRange, atMost: number): RangeStretch | null;
  count(prefix: ByteString, atMost: number): number;
  lease(id: LeaseId): Pick<Lease, "heldUntil"> | null;
  leases(after: string, limit: number): readonly Pick<Lease, "id">[];
  leaseKeys(id: LeaseId, limit: number, after?: ByteString): readonly ByteString[];
  /** The newest revision that changed a key of the range. */
  lastChange(range: KeyRange): Revision;
  readonly events: Store["events"];
}

/** Ends a lookup, which is then refused. */
export class LimitExceeded extends Error {}

/** @returns null if the lookup exceeds a limit. */
export function withinLimits<Found>(
  store: Store,
  lookUp: (reads: RegistryReads) => Found,
  maxKeys: number = limits.services.lookupKeys,
): Found | null {
  return unlessExceeded(() => lookUp(boundedReads(store, maxKeys)));
}

/** Runs one part of a lookup. @returns null if the part exceeds a limit. The lookup must then read nothing more. */
export function unlessExceeded<Found>(read: () => Found): Found | null {
  try {
    return read();
  } catch (error) {
    if (error instanceof LimitExceeded) return null;
    throw error;
  }
}

/** The reads of a store, which throw `LimitExceeded` once they have together passed too many keys or bytes. */
function boundedReads(store: Store, maxKeys: number): RegistryReads {
  // The keys that `lastChange` examines have their own limit, so that finding the index never refuses a lookup.
  const used = { keys: 0, indexKeys: 0, bytes: 0 };

  const count = (prefix: ByteString, atMost: number, after: ByteString = prefix): number => {
    const before = store.examined;
    const range = { ...prefixRange(prefix), key: after > prefix ? after : prefix };
    const keys = store.countWithin(range, null, atMost, Math.max(0, maxKeys - used.keys));
    used.keys += store.examined - before;
    if (keys === null) throw new LimitExceeded();
    return keys;
  };

  const addBytes = (bytes: number): void => {
    used.bytes += bytes;
    if (used.bytes > limits.services.lookupReadBytes) throw new LimitExceeded();
  };

  return {
    source: store,
    object: store.object,
    revision: store.revision,
    registryFormat: store.registryFormat,
    count,
    get(key) {
      const entry = store.get(key);
      addBytes(key.length + (entry?.value.length ?? 0));
      return entry;
    },
    list(listing) {
      // Counting first refuses a page that lies behind too many deleted keys, before the store passes over them.
      // The limit is raised by 2, because the store also reads the key before the page and the key after it.
      const isEmpty = count(listing.prefix, listing.limit + 2, listing.after) === 0;
      if (isEmpty) return { type: "page", entries: [], more: false, revision: store.revision };
      const page = store.list(listing);
      if (page.type === "page") for (const { key, value } of page.entries) addBytes(key.length + value.length);
      return page;
    },
    // `atMost` limits one call, and `Scanner.hasReadEnough` limits the sum of all calls.
    stretch: (range, atMost) => store.stretch(range, atMost),
    // If finding the last change would examine too many keys, the result is the current revision (S5).
    lastChange(range) {
      const before = store.examined;
      const index = lastChangeOf(store, range, Math.max(0, maxKeys - used.indexKeys));
      used.indexKeys += store.examined - before;
      return index;
    },
    // The bounds of the call limit it.
    events: (query, bounds) => store.events(query, bounds),
    // Reads of leases do not count.
    lease: (id) => store.lease(id),
    leases: (after, limit) => store.leases(after, limit),
    leaseKeys: (id, limit, after) => store.leaseKeys(id, limit, after),
  };
}
