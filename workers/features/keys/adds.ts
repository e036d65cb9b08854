/** The operation `add` as JSON. It has the same form in batches, pipelines, transactions and the writes of a job. Pure. */
import * as v from "valibot";
import type { Add } from "../../../src/store/shared/transaction.ts";
import { encodingSchema, invalid, keyFrom, leaseFrom, wholeSchema } from "../../http/bodies/fields.ts";
import { about, integer, named } from "../../http/bodies/schemas.ts";

const counterSchema = wholeSchema(Number.MIN_SAFE_INTEGER);

export const addSchema = named(
  "CounterAdd",
  v.strictObject({
    key: v.string(),
    keyEncoding: encodingSchema,
    by: about("Added to the key's integer. A missing key counts as 0", counterSchema),
    min: about("A lower sum is refused with `out-of-bounds`", v.optional(counterSchema)),
    max: about("A higher sum is refused with `out-of-bounds`", v.optional(counterSchema)),
    lease: about("Ties the key to this lease. Default: the key keeps its lease", v.optional(v.string())),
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
  return { type: "add", key, by, min, max, lease };
}
