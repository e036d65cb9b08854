/**
 * Reads fields of JSON bodies that contain bytes, lease ids or durations. Bytes have the same form as in responses:
 * text, or base64 if a second field says so. Pure.
 */
import * as v from "valibot";
import type { LeaseId } from "../../../src/support/brand.ts";
import { bytesOfBase64, utf8 } from "../../../src/support/bytes.ts";
import { limits } from "../../../src/support/limits.ts";
import { userKey } from "../../../src/store/shared/key-space.ts";
import { checkKeySize, leaseIdOf, type NamedKey } from "../routing/names.ts";
import { Problem } from "../responses/problems.ts";
import { about } from "./schemas.ts";

export const encodingSchema = v.optional(v.literal("base64", `the encoding must be "base64", or left out`));
type Encoding = v.InferOutput<typeof encodingSchema>;

export const wholeSchema = (low: number, high: number = Number.MAX_SAFE_INTEGER, unit?: string, note = "") => {
  const message = `must be a whole number${unit ? ` of ${unit}` : ""} from ${low} to ${high}${note}`;
  return v.pipe(v.number(message), v.safeInteger(message), v.minValue(low, message), v.maxValue(high, message));
};

export const secondsSchema = (low: number, high: number) => wholeSchema(low, high, "seconds");

export const ttlSchema = about(
  "The time to live in seconds. The lease, lock or leadership expires if you do not renew it within this time",
  secondsSchema(limits.store.leaseSecondsMin, limits.store.leaseSecondsMax),
);

export const invalid = (at: string, detail: string): Problem => new Problem("invalid-body", `${at}: ${detail}`);

export const halfPairFault = "is not valid text: it contains half of a surrogate pair";

/** @param at the field's path in the body. @throws {Problem} if the text cannot be decoded. */
export function bytesFrom(text: string, encoding: Encoding, at: string): Uint8Array<ArrayBuffer> {
  const bytes = encoding === undefined ? wellFormed(text) : bytesOfBase64(text);
  if (bytes !== null) return bytes;
  throw invalid(at, encoding === undefined ? halfPairFault : "is not canonical base64");
}

const wellFormed = (text: string) => (text.isWellFormed() ? utf8(text) : null);

/** @throws {Problem} if the key's size is out of range. */
export function keyFrom(text: string, encoding: Encoding, at: string): NamedKey {
  const bytes = bytesFrom(text, encoding, at);
  if (bytes.length === 0) throw new Problem("invalid-key", `${at}: a key must have at least one byte`);
  checkKeySize(bytes, `${at}: a key`);
  return { bytes, stored: userKey(bytes) };
}

/** @throws {Problem} if the value is too large. */
export function valueFrom(text: string, encoding: Encoding, at: string): Uint8Array<ArrayBuffer> {
  const bytes = bytesFrom(text, encoding, at);
  if (bytes.length <= limits.requests.valueBytes) return bytes;
  throw new Problem(
    "body-too-large",
    `${at}: a value may have at most ${limits.requests.valueBytes} bytes, not ${bytes.length}`,
  );
}

export function leaseFrom(text: string, at: string): LeaseId {
  const lease = leaseIdOf(text);
  if (lease !== null) return lease;
  throw invalid(at, "a lease's id is a decimal number from 1 to 9223372036854775807, as text");
}
