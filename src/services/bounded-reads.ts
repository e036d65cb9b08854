/**
 * Limits the work of one lookup of services (SPEC L11).
 *
 * The problem: a replica handles one event at a time, so a lookup that reads very much delays all other requests. Even
 * a small answer can be costly, because deleted keys stay in the store as history, and a read must pass over them.
 *
 * So a lookup reads through a wrapper of the store, which counts the keys passed and the bytes read. Beyond a limit it
 * throws `LimitExceeded`. The lookup is then refused as a whole, and never returns an incomplete page.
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

/** The read methods of a store that the registry (the stored services, nodes and checks) needs. */
export interface RegistryReads {
  /** The underlying store, if this object only wraps one. Caches are kept for each underlying store. */
  readonly source?: RegistryReads;
  /** The id of the store's Durable Object, if it has one. */
  readonly object?: string | null;
  readonly revision: Revision;
  /** For checks that the oldest releases have stored. See `migrations/0004-checks-of-all-machines.ts`. */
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
  const used = { keys: 0, lastChangeKeys: 0, bytes: 0 };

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
      // `store.list` would pass over any number of deleted keys to fill its page. So `count` goes first, and throws if
      // they are too many. It counts 2 more, because the store also reads the key before the page and the key after it.
      const isEmpty = count(listing.prefix, listing.limit + 2, listing.after) === 0;
      if (isEmpty) return { type: "page", entries: [], more: false, revision: store.revision };
      const page = store.list(listing);
      if (page.type === "page") for (const { key, value } of page.entries) addBytes(key.length + value.length);
      return page;
    },
    // This has its own allowance of keys, and never refuses the lookup. Once the allowance is spent, it returns the
    // current revision, which is a safe upper bound (S5).
    lastChange(range) {
      const before = store.examined;
      const index = lastChangeOf(store, range, Math.max(0, maxKeys - used.lastChangeKeys));
      used.lastChangeKeys += store.examined - before;
      return index;
    },

    // The other reads are not counted here. Their callers limit them, as with `Scanner.hasReadEnough`.
    stretch: (range, atMost) => store.stretch(range, atMost),
    events: (query, bounds) => store.events(query, bounds),
    lease: (id) => store.lease(id),
    leases: (after, limit) => store.leases(after, limit),
    leaseKeys: (id, limit, after) => store.leaseKeys(id, limit, after),
  };
}
