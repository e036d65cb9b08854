/** Encodes the stored value of an entry in the queue of a lock or election. An unreadable value gets defaults. Pure. */
import * as v from "valibot";
import { packBytes, textOf, unpackBytes, utf8 } from "../../../src/support/bytes.ts";
import { parseJson } from "../../../src/support/json/json-shape.ts";

export interface EntryValue {
  readonly ttlMs: number;
  /** A name that the client chose, or null. */
  readonly owner: string | null;
  /** The value that a candidate publishes while it leads, such as its address. Null for a lock. */
  readonly value: Uint8Array | null;
  /** When the entry was requested, in ms since 1970. A stored entry may lack it. */
  readonly joinedAt?: number | undefined;
  /** How long the client had already waited with earlier requests. */
  readonly waitedMs?: number | undefined;
}

const schema = v.object({
  ttlMs: v.pipe(v.number(), v.safeInteger(), v.minValue(1)),
  owner: v.nullable(v.string()),
  value: v.nullable(v.string()),
  joinedAt: v.optional(v.number()),
  waitedMs: v.optional(v.number()),
});

export const encodeEntry = ({ ttlMs, owner, value, joinedAt, waitedMs }: EntryValue): Uint8Array =>
  utf8(JSON.stringify({ ttlMs, owner, value: value === null ? null : packBytes(value), joinedAt, waitedMs }));

export function decodeEntry(bytes: Uint8Array): EntryValue {
  const read = v.safeParse(schema, parseJson(textOf(bytes) ?? ""));
  if (!read.success) return { ttlMs: 1, owner: null, value: null };
  const { value, ...rest } = read.output;
  return { ...rest, value: value === null ? null : unpackBytes(value) };
}
