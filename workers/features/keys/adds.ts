/** The operation `add` as JSON. It has the same form in batches, pipelines, transactions and the writes of a job. Pure. */
import * as v from "valibot";
import type { Add } from "../../../src/store/shared/transaction.ts";
import { encodingSchema, invalid, keyFrom, leaseFrom, wholeSchema } from "../../http/bodies/fields.ts";
import { about, integer, named } from "../../http/bodies/schemas.ts";
import { expiresField, ttlField, ttlFrom } from "./ttl.ts";

const counterSchema = wholeSchema(Number.MIN_SAFE_INTEGER);

export const addSchema = named(
  "CounterAdd",
  v.strictObject({
    key: about(
      "The key of the counter. Its value may have a sign, leading zeros, a byte-order mark or surrounding white space, or a form such as `42.0` or `4.2e1`. The sum is written as a plain integer",
      v.string(),
    ),
    keyEncoding: encodingSchema,
    by: about(
      "The integer to add to the key's value. It can be negative, and 0 still writes the key. A key that does not exist counts as 0",
      counterSchema,
    ),
    min: about(
      "The lowest result that is allowed. If the result would be lower, the `add` fails with `out-of-bounds`",
      v.optional(counterSchema),
    ),
    max: about(
      "The highest result that is allowed. If the result would be higher, the `add` fails with `out-of-bounds`, even if `by` is negative",
      v.optional(counterSchema),
    ),
    lease: about(
      "The id of a lease to which the key is attached. Without this field, the key keeps its current lease",
      v.optional(v.string()),
    ),
    ttl: ttlField(
      "The time to live in seconds, after which Synod deletes the counter. A counter that already has a ttl or a lease keeps it. This field excludes `expires` and `lease`",
    ),
    expires: expiresField(
      "The instant at which Synod deletes the counter, in milliseconds since 1970. A counter that already has an expiry or a lease keeps it. If the instant has passed, the `add` fails with `expiry-passed`. This field excludes `ttl` and `lease`",
    ),
  }),
);

export const sumField = about("The counter's new value", integer);

export const addCodes = ["out-of-bounds", "not-an-integer", "counter-overflow"] as const;

/** @param at the operation's path in the body, for errors. @throws {Problem} if a field is invalid. */
export function addFrom(body: v.InferOutput<typeof addSchema>, at: string): Add {
  const { by, min = null, max = null } = body;
  if (min !== null && max !== null && min > max) throw invalid(at, `min (${min}) must not be above max (${max})`);
  const { stored: key } = keyFrom(body.key, body.keyEncoding, `${at}.key`);
  const lease = body.lease === undefined ? "keep" : leaseFrom(body.lease, `${at}.lease`);
  return { type: "add", key, by, min, max, lease, ...ttlFrom(body, at) };
}
