/**
 * Keys of Consul's API in the store. Its values have the same keys as in Synod's `/kv`. What only Consul's API knows
 * about a key is stored under companion keys: flags and lock index ("m"), the session that holds it ("h", under the
 * session's lease), and the marker of its lock-delay ("d", under a lease that outlives the session's). Pure.
 *
 * These companion keys count towards the limit of one deletion.
 */
import { leaseId, type ByteString, type LeaseId } from "../../../../src/support/brand.ts";
import { byteString, bytesOf } from "../../../../src/support/bytes.ts";
import { consulSpace, userKey, userKeyBytes, userRange } from "../../../../src/store/shared/key-space.ts";
import { prefixRange, type KeyRange } from "../../../../src/store/shared/transaction.ts";

/** Companion keys: metadata, holder, lock-delay. */
export type Companion = "m" | "h" | "d";

const stored = (text: string): ByteString => text as ByteString;
export const onlyKey = (key: ByteString): KeyRange => ({ key, end: null });

/** @param key the client's key as bytes, without a prefix. */
export const pairKey = (key: ByteString): ByteString => userKey(bytesOf(key));
export const companionKey = (part: Companion, key: ByteString): ByteString => stored(`${consulSpace}${part}${key}`);

/** All keys with this prefix; all keys for an empty one. */
export const pairRange = (prefix: ByteString): KeyRange => (prefix === "" ? userRange : prefixRange(pairKey(prefix)));
export const companionRange = (part: Companion, prefix: ByteString): KeyRange =>
  prefixRange(companionKey(part, prefix));

/** The client's key of a stored key. */
export function keyOfPair(key: ByteString): ByteString {
  return byteString(userKeyBytes(key) ?? new Uint8Array(0));
}
export const keyOfCompanion = (key: ByteString): ByteString => stored(key.slice(2));

// --- sessions and events ---

export const sessionKey = (id: string): ByteString => stored(`${consulSpace}s${id}`);
export const sessionsRange: KeyRange = prefixRange(stored(`${consulSpace}s`));
export const sessionLease = (id: string): LeaseId => leaseId(`session/${id}`);
/** A key that exists only to keep the lease of a session's lock-delay markers alive. */
export const delayKey = (id: string): ByteString => stored(`${consulSpace}x${id}`);
export const delayLease = (id: string): LeaseId => leaseId(`session-delay/${id}`);

export const eventKey = (id: string): ByteString => stored(`${consulSpace}e${id}`);
export const eventsRange: KeyRange = prefixRange(stored(`${consulSpace}e`));
export const eventLease = (id: string): LeaseId => leaseId(`event/${id}`);
