/** Consul's sessions: their stored form and JSON. A session is a record that is deleted with its own lease. Pure. */
import * as v from "valibot";
import { textOf, utf8 } from "../../../../src/support/bytes.ts";
import { limits } from "../../../../src/support/limits.ts";
import type { Entry } from "../../../../src/store/shared/entry.ts";
import { parseJson } from "../../../../src/support/json/json-shape.ts";
import { durationOf, millisecondsOf } from "../durations.ts";
import { integerJson } from "../json.ts";

const schema = v.object({
  name: v.string(),
  node: v.string(),
  /** In nanoseconds, as requested. */
  lockDelay: v.pipe(v.string(), v.regex(/^(0|[1-9][0-9]{0,18})$/)),
  behavior: v.picklist(["release", "delete"]),
  /** As requested; "" for none. */
  ttl: v.string(),
  checks: v.array(v.string()),
  serviceChecks: v.optional(v.array(v.string())),
});

export type SessionRecord = Readonly<v.InferOutput<typeof schema>>;

export interface ConsulSession extends SessionRecord {
  readonly id: string;
  readonly createIndex: number;
  readonly modifyIndex: number;
}

export const encodeSession = (record: SessionRecord): Uint8Array => utf8(JSON.stringify(record));

/** @returns null for an invalid record. */
export function sessionOf({ key, value, createRevision, modRevision }: Entry): ConsulSession | null {
  const read = v.safeParse(schema, parseJson(textOf(value) ?? ""));
  if (!read.success) return null;
  return { ...read.output, id: key.slice(2), createIndex: createRevision, modifyIndex: modRevision };
}

/** Whether `text` can be the id of a session. */
export const isUuid = (text: string): boolean => /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i.test(text);

/** The lifetime of the session's lease: twice the TTL, which Consul treats as a lower bound. */
export function leaseTtlMs({ ttl }: Pick<SessionRecord, "ttl">): number {
  const requested = ttl === "" ? 0n : (durationOf(ttl) ?? 0n);
  return requested === 0n ? limits.store.leaseSecondsMax * 1000 : 2 * millisecondsOf(requested);
}

/** How long other sessions cannot lock the keys of a session that has ended. 0 for no delay. */
export const lockDelayMs = ({ lockDelay }: Pick<SessionRecord, "lockDelay">): number =>
  Math.min(millisecondsOf(BigInt(lockDelay)), limits.compat.consulLockDelaySeconds * 1000);

/**
 * The ttl of the lease whose keys enforce the lock-delay. It exceeds the session's by the lock-delay, and by the time
 * that it may take to notice the end of a lease. Otherwise the lock-delay could be over when the session ends.
 */
export const delayLeaseTtlMs = (record: Pick<SessionRecord, "lockDelay" | "ttl">): number =>
  Math.min(
    leaseTtlMs(record) + lockDelayMs(record) + limits.store.expiryFallbackMs,
    limits.store.leaseSecondsMax * 1000,
  );

export const sessionJson = ({ id, name, node, lockDelay, behavior, ttl, checks, ...rest }: ConsulSession): object => ({
  ID: id,
  Name: name,
  Node: node,
  LockDelay: integerJson(lockDelay),
  Behavior: behavior,
  TTL: ttl,
  NodeChecks: checks,
  ServiceChecks: rest.serviceChecks?.map((check) => ({ ID: check, Namespace: "" })) ?? null,
  CreateIndex: rest.createIndex,
  ModifyIndex: rest.modifyIndex,
});
