/** The `ttl` or `expires` of a put or an add, in every route that takes them (SPEC E15, E20). Pure. */
import * as v from "valibot";
import type { KeyTtl } from "../../../src/store/shared/transaction.ts";
import { leaseId, type LeaseId } from "../../../src/support/brand.ts";
import { limits } from "../../../src/support/limits.ts";
import { invalid, secondsSchema, wholeSchema } from "../../http/bodies/fields.ts";
import { about } from "../../http/bodies/schemas.ts";

export const aboutTtl =
  "The time to live in seconds, after which Synod deletes the key. It excludes `expires` and `lease`";

export const ttlField = (text: string = aboutTtl) =>
  about(text, v.optional(secondsSchema(limits.store.leaseSecondsMin, limits.store.leaseSecondsMax)));

export const aboutExpires =
  "The instant at which Synod deletes the key, in milliseconds since 1970. If it has passed, the write fails with `expiry-passed`. It excludes `ttl` and `lease`";

/** The end of the message that refuses an `expires`. */
export const expiresNote = ". A smaller number looks like seconds: multiply a time by 1000, or pass a duration as ttl";

export const expiresField = (text: string = aboutExpires) =>
  about(
    text,
    v.optional(wholeSchema(limits.store.expiresMin, limits.store.expiresMax, "milliseconds since 1970", expiresNote)),
  );

export const aboutKeepTtl =
  "If true, the key keeps its time of expiry or its lease. If the key does not exist, as after its expiry, the write fails with `key-not-found`. It excludes `ttl`, `expires` and `lease`";

export const keepTtlField = about(aboutKeepTtl, v.optional(v.boolean()));

/** An id of the root token. `own-leases.ts` maps it for other tokens. */
const ownedLike = leaseId(String(1n << 62n));

interface Expiring {
  readonly ttl?: number | undefined;
  readonly expires?: number | undefined;
  readonly lease?: string | undefined;
  readonly keepLease?: boolean;
  readonly keepTtl?: boolean | undefined;
}

export function ttlOf({ ttl, expires }: Expiring): { readonly ttl?: KeyTtl } {
  if (expires !== undefined) return { ttl: { expires, ownedLike } };
  return ttl === undefined ? {} : { ttl: { ms: ttl * 1000, ownedLike } };
}

/** @returns why the fields contradict `expires`, or null. */
export function faultOfExpires({ expires, ttl, lease, keepLease, keepTtl }: Expiring): string | null {
  if (expires === undefined) return null;
  const hasOther = (ttl ?? lease) !== undefined || keepTtl === true || keepLease === true;
  return hasOther ? "expires excludes ttl, keepTtl and lease" : null;
}

/** @param at the operation's path in the body. @throws {Problem} if the operation names several ends of its key. */
export function ttlFrom(given: Expiring, at: string): { readonly ttl?: KeyTtl } {
  const { ttl, lease, keepLease, keepTtl } = given;
  const fault = faultOfExpires(given);
  if (fault !== null) throw invalid(at, fault);
  if (keepTtl === true && (ttl ?? lease) !== undefined) throw invalid(at, "keepTtl excludes ttl and lease");
  if (ttl !== undefined && lease !== undefined) throw invalid(at, "takes either a ttl or a lease");
  if (ttl !== undefined && keepLease === true) throw invalid(at, "takes either a ttl or keepLease");
  return ttlOf(given);
}

export interface KeyExpiry {
  readonly tie?: LeaseId;
  readonly ttl?: KeyTtl;
  readonly keepsLease?: true;
}

/** The lease or the ttl of a put, as a part of the text that is hashed to recognize a retry. */
export function describeExpiry({ tie, ttl, keepsLease }: KeyExpiry): string {
  if (keepsLease === true) return " keepTtl";
  if (tie !== undefined) return ` lease=${tie}`;
  if (ttl === undefined) return "";
  return "ms" in ttl ? ` ttl=${ttl.ms}` : ` expires=${ttl.expires}`;
}
