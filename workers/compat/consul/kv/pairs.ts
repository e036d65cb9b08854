/**
 * Key-value pairs in the form of Consul's API. Each combines a stored key with its companion keys, which hold its flags
 * and its lock holder. If another API deletes and creates a key again, the old companions are ignored. Pure.
 */
import type { ByteString, LeaseId } from "../../../../src/support/brand.ts";
import { bytesOf, textOf, utf8 } from "../../../../src/support/bytes.ts";
import type { Entry } from "../../../../src/store/shared/entry.ts";
import { parseJson } from "../../../../src/support/json/json-shape.ts";
import { integerJson } from "../json.ts";

/** A key with its value, as Consul knows it. */
export interface Pair {
  /** The client's key, without a prefix. */
  readonly key: ByteString;
  readonly value: Uint8Array;
  /** A uint64 in decimal. */
  readonly flags: string;
  /** How often the lock was acquired since the last write without a session. */
  readonly lockIndex: number;
  /** The session that holds the lock. */
  readonly session: string | null;
  /** The key is deleted when this lease ends. */
  readonly lease: LeaseId | null;
  readonly createIndex: number;
  readonly modifyIndex: number;
}

/** The value of the companion key that holds a key's flags and lock index. */
export interface Meta {
  readonly flags: string;
  readonly lockIndex: number;
  /** Whether the key was locked when this was written. If so, a missing holder key means that the lock was released. */
  readonly held: boolean;
}

const noMeta: Meta = { flags: "0", lockIndex: 0, held: false };

export const isDefault = ({ flags, lockIndex, held }: Meta): boolean => flags === "0" && lockIndex === 0 && !held;

export const encodeMeta = ({ flags, lockIndex, held }: Meta): Uint8Array =>
  utf8(JSON.stringify([flags, lockIndex, held]));

function decodeMeta(bytes: Uint8Array): Meta {
  const read = parseJson(textOf(bytes) ?? "");
  if (!Array.isArray(read)) return noMeta;
  const [flags, lockIndex, held] = read as readonly unknown[];
  const known = typeof flags === "string" && isUint64(flags) && typeof lockIndex === "number";
  return known ? { flags, lockIndex, held: held === true } : noMeta;
}

const largest = 2n ** 64n - 1n;
export const isUint64 = (digits: string): boolean => /^[0-9]{1,20}$/.test(digits) && BigInt(digits) <= largest;

/** The stored entries of one key: its value, its metadata and its lock holder. Each is null if missing. */
export interface Rows {
  readonly pair: Entry | null;
  readonly meta: Entry | null;
  readonly holder: Entry | null;
}

/** Ignores a companion that was written before the key was created. */
const ifCurrent = (pair: Entry, beside: Entry | null): Entry | null =>
  beside !== null && beside.modRevision >= pair.createRevision ? beside : null;

const metaOf = (pair: Entry, meta: Entry | null): Meta => {
  const own = ifCurrent(pair, meta);
  return own === null ? noMeta : decodeMeta(own.value);
};

/** Whether a lock was released by the end of its session, after the last write of the key. */
export const wasReleased = ({ pair, meta, holder }: Rows): boolean =>
  pair !== null && ifCurrent(pair, holder) === null && metaOf(pair, meta).held;

/**
 * Combines the rows of a key into a pair. When a session ends, its lock is released without a write to the key, yet
 * `modifyIndex` must rise. So `modifyIndex` is then the revision of the last write plus 1. Any later write of the key
 * gets a higher index still, because the release took a revision of its own in between.
 */
export function pairOf(key: ByteString, rows: Rows): Pair | null {
  const { pair, meta, holder } = rows;
  if (pair === null) return null;
  const { flags, lockIndex } = metaOf(pair, meta);
  const held = ifCurrent(pair, holder);
  const released = wasReleased(rows) && meta !== null ? meta.modRevision + 1 : 0;
  return {
    key,
    value: pair.value,
    flags,
    lockIndex,
    session: held === null ? null : textOf(held.value),
    lease: pair.lease,
    createIndex: pair.createRevision,
    modifyIndex: Math.max(pair.modRevision, released),
  };
}

const decoder = new TextDecoder();
/** A key as text. Invalid UTF-8 is replaced, as in Go. */
export const keyText = (key: ByteString): string => decoder.decode(bytesOf(key));

/** @param withValue false for the results of writes in a transaction. */
export function pairJson(pair: Pair, withValue = true): object {
  const { key, value, flags, lockIndex, session, createIndex, modifyIndex } = pair;
  return {
    LockIndex: lockIndex,
    Key: keyText(key),
    Flags: integerJson(flags),
    Value: withValue && value.length > 0 ? value.toBase64() : null,
    ...(session === null ? {} : { Session: session }),
    CreateIndex: createIndex,
    ModifyIndex: modifyIndex,
  };
}
