/** Rate limits as JSON: names, the fields of a call, and results. Pure. */
import * as v from "valibot";
import { isLimitName } from "../../../../src/store/rate-limits/permits.ts";
import { textOf } from "../../../../src/support/bytes.ts";
import { limits } from "../../../../src/support/limits.ts";
import type { Demand, Standing } from "../../../../src/support/refusal-memory.ts";
import { wholeSchema } from "../../../http/bodies/fields.ts";
import { about, integer } from "../../../http/bodies/schemas.ts";
import { Problem, type ProblemCode } from "../../../http/responses/problems.ts";
import { pathBytes } from "../../../http/routing/paths.ts";
import type { Take } from "../taking.ts";

const { nameBytes, permits, perSeconds } = limits.rateLimits;

export const nameRule = `is text of 1 to ${nameBytes} bytes, none of them zero`;

export const nameSegment = {
  about: `The limit's name, such as \`login/ada\`. It ${nameRule}`,
  read(rest: string): string {
    const name = textOf(pathBytes(rest));
    if (isLimitName(name)) return name;
    throw new Problem("invalid-name", `a limit's name ${nameRule}`);
  },
  resource: (name: string) => name,
};

export const meanings = {
  limit: "The most permits in any interval of `per` seconds",
  per: "The length of the interval, in seconds",
  cost: "The permits that this call needs; by default 1",
};

export const perRule = `must be a number of seconds from 0.001 to ${perSeconds}`;
export const perSchema = v.pipe(v.number(perRule), v.minValue(0.001, perRule), v.maxValue(perSeconds, perRule));

export const takeFields = {
  limit: about(meanings.limit, wholeSchema(1, permits)),
  per: about(meanings.per, perSchema),
  cost: about(meanings.cost, v.optional(wholeSchema(1, permits))),
  reserve: about(
    "Takes up to this many permits in all, so that the caller can hand out the rest",
    v.optional(wholeSchema(1, permits)),
  ),
};

type TakeJson = v.InferOutput<v.StrictObjectSchema<typeof takeFields, undefined>>;

/** @throws {Problem} with this code if the call can never be allowed. */
export function demandOf({ limit, per, cost = 1 }: TakeJson, code: ProblemCode): Demand {
  if (cost <= limit) return { limit, perMs: Math.round(per * 1000), cost };
  throw new Problem(code, `cost ${cost} is above limit ${limit}, so this call can never be allowed`);
}

/** @param key the client's idempotency key. @throws {Problem} if the call can never be allowed. */
export function takeOf(name: string, json: TakeJson, key: string | null): Take {
  const demand = demandOf(json, "invalid-body");
  return { name, demand, extra: Math.max(0, (json.reserve ?? 0) - demand.cost), key };
}

export const standingFields = {
  allowed: v.boolean(),
  remaining: about("The permits that are left", integer),
  retryAfter: about("Seconds until `cost` permits are available, rounded up. 0 if the call is allowed", integer),
  retryAfterMs: about("The same time in ms", integer),
  resetAfterMs: about("The ms until all permits are available", integer),
};

export const takenFields = {
  ...standingFields,
  reserved: about("With `reserve`: the permits that were taken besides `cost`", v.optional(integer)),
  reservedMs: about("They may be handed out for this many ms after the request was first sent", v.optional(integer)),
};

export const standingToJson = ({ remaining, retryAfterMs, resetAfterMs }: Standing) => ({
  allowed: retryAfterMs === 0,
  remaining,
  retryAfter: Math.ceil(retryAfterMs / 1000),
  retryAfterMs,
  resetAfterMs,
});
