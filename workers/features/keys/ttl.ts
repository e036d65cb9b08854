/** The `ttl` of a put or an add, in every route that takes one (SPEC E15). Pure. */
import * as v from "valibot";
import type { KeyTtl } from "../../../src/store/shared/transaction.ts";
import { leaseId, type LeaseId } from "../../../src/support/brand.ts";
import { limits } from "../../../src/support/limits.ts";
import { invalid, secondsSchema } from "../../http/bodies/fields.ts";
import { about } from "../../http/bodies/schemas.ts";

export const aboutTtl = "The time to live in seconds, after which Synod deletes the key. It excludes `lease`";

export const ttlField = (text: string = aboutTtl) =>
  about(text, v.optional(secondsSchema(limits.store.leaseSecondsMin, limits.store.leaseSecondsMax)));

export const aboutKeepTtl =
  "If true, the key keeps its time of expiry or its lease. If the key does not exist, as after its expiry, the write fails with `key-not-found`. It excludes `ttl` and `lease`";

export const keepTtlField = about(aboutKeepTtl, v.optional(v.boolean()));

/** An id of the root token. `own-leases.ts` maps it for other tokens. */
const ownedLike = leaseId(String(1n << 62n));

export const ttlOf = (seconds: number): KeyTtl => ({ ms: seconds * 1000, ownedLike });

interface Expiring {
  readonly ttl?: number | undefined;
  readonly lease?: string | undefined;
  readonly keepLease?: boolean;
  readonly keepTtl?: boolean | undefined;
}

/** @param at the operation's path in the body. @throws {Problem} if the operation also names a lease. */
export function ttlFrom({ ttl, lease, keepLease, keepTtl }: Expiring, at: string): { readonly ttl?: KeyTtl } {
  if (keepTtl === true && (ttl ?? lease) !== undefined) throw invalid(at, "keepTtl excludes ttl and lease");
  if (ttl === undefined) return {};
  if (lease !== undefined) throw invalid(at, "takes either a ttl or a lease");
  if (keepLease === true) throw invalid(at, "takes either a ttl or keepLease");
  return { ttl: ttlOf(ttl) };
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
  return ttl === undefined ? "" : ` ttl=${ttl.ms}`;
}
