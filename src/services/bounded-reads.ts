/**
 * Limits the work of one lookup of services: the keys that it passes over, deleted ones included, and the bytes that it
 * reads (SPEC L11). A lookup that exceeds a limit is refused as a whole, and never gets an incomplete page.
 */
import type { Store } from "../store/store.ts";
import { prefixRange } from "../store/shared/transaction.ts";
import type { ByteString } from "../support/brand.ts";
import { limits } from "../support/limits.ts";
import type { RegistryReads } from "./reader.ts";

class LimitExceeded extends Error {}

/** @returns null if the lookup exceeds a limit. */
export function withinLimits<Found>(
  store: Store,
  lookUp: (reads: RegistryReads) => Found,
  mostKeys: number = limits.services.lookupKeys,
): Found | null {
  return unlessExceeded(() => lookUp(boundedReads(store, mostKeys)));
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

function boundedReads(store: Store, mostKeys: number): RegistryReads {
  const used = { keys: 0, indexKeys: 0, bytes: 0 };
  const count = (prefix: ByteString, atMost: number, after: ByteString = prefix): number => {
    const before = store.examined;
    const range = { ...prefixRange(prefix), key: after > prefix ? after : prefix };
    const keys = store.countWithin(range, null, atMost, Math.max(0, mostKeys - used.keys));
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
      // The limit is raised by 2, because the store also reads the key before the page and the key after it.
      const isEmpty = count(listing.prefix, listing.limit + 2, listing.after) === 0;
      if (isEmpty) return { type: "page", entries: [], more: false, revision: store.revision };
      const page = store.list(listing);
      if (page.type === "page") for (const { key, value } of page.entries) addBytes(key.length + value.length);
      return page;
    },
    // `atMost` limits one call, and `Reader.hasReadEnough` limits the sum of all calls.
    stretch: (range, atMost) => store.stretch(range, atMost),
    // If finding the last change would examine too many keys, the result is the current revision, which S5 allows.
    lastChange(range) {
      const before = store.examined;
      const index = store.lastChange(range, Math.max(0, mostKeys - used.indexKeys));
      used.indexKeys += store.examined - before;
      return index;
    },
    lease: (id) => store.lease(id),
    leases: (after, limit) => store.leases(after, limit),
    leaseKeys: (id, limit, after) => store.leaseKeys(id, limit, after),
  };
}
