/**
 * Fields of a message that travel beside its body. Every version refuses a body with unknown fields, but ignores
 * unknown fields of the envelope. So new fields travel in the envelope, under `more`. Safety must not depend on them.
 */
import * as v from "valibot";
import type { Decoded } from "./envelope.ts";

/** Adds the fields of `more` to `encoded`, a message with its envelope. */
export const withMore = (encoded: string, more: object): string =>
  Object.keys(more).length === 0 ? encoded : `${encoded.slice(0, -1)},"more":${JSON.stringify(more)}}`;

/**
 * @returns the fields under `more`. Null if they are absent or invalid. Invalid fields are no error, because a newer
 * version may have changed them.
 */
export function moreIn<More extends object>(
  decoded: Decoded<unknown>,
  schema: v.GenericSchema<unknown, More>,
): More | null {
  if (!decoded.ok || decoded.more === undefined) return null;
  const read = v.safeParse(schema, decoded.more, { abortEarly: true });
  return read.success ? read.output : null;
}
