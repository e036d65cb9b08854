/** Rate limits as JSON: names, the fields of a call, and results. Pure. */
import * as v from "valibot";
import { isLimitName } from "../../../../src/store/rate-limits/permits.ts";
import { textOf } from "../../../../src/support/bytes.ts";
import { limits } from "../../../../src/support/limits.ts";
import type { Demand, Standing } from "../../../../src/support/memory/refusal-memory.ts";
import { wholeSchema } from "../../../http/bodies/fields.ts";
import { about, integer } from "../../../http/bodies/schemas.ts";
import { Problem, type ProblemCode } from "../../../http/responses/problems.ts";
import { pathBytes } from "../../../http/routing/paths.ts";
import type { Take } from "../taking.ts";

const { nameBytes, permits, perSeconds } = limits.rateLimits;

export const nameRule = `is text of 1 to ${nameBytes} bytes, none of them zero`;

export const nameSegment = {
  about:
    `The name of the rate limit, such as \`login/ada\`. It is any text of 1 to ${nameBytes} bytes without a zero ` +
    "byte. You may write a slash as `%2F`, and must do so if the name has a segment `.` or `..`",
  read(rest: string): string {
    const name = textOf(pathBytes(rest));
    if (isLimitName(name)) return name;
    throw new Problem("invalid-name", `a limit's name ${nameRule}`);
  },
  resource: (name: string) => name,
};

export const meanings = {
  limit:
    "The maximum number of permits that calls may take in any interval of `per` seconds. A permit is the right " +
    "to do the limited action once",
  per: "The length of the interval in which calls may take at most `limit` permits, in seconds",
  cost: "The number of permits that this call needs. By default 1",
};

export const perRule = `must be a number of seconds from 0.001 to ${perSeconds}`;
export const perSchema = v.pipe(v.number(perRule), v.minValue(0.001, perRule), v.maxValue(perSeconds, perRule));

export const takeFields = {
  limit: about(meanings.limit, wholeSchema(0, permits)),
  per: about(meanings.per, perSchema),
  cost: about(meanings.cost, v.optional(wholeSchema(0, permits))),
  reserve: about(
    "Makes the call take up to this many permits, including its `cost`. Your client can use the extra permits " +
      "for later calls, without further requests to Synod",
    v.optional(wholeSchema(1, permits)),
  ),
};

type TakeJson = v.InferOutput<v.StrictObjectSchema<typeof takeFields, undefined>>;

/** @throws {Problem} with this code if the cost is above a limit other than 0. */
export function demandOf({ limit, per, cost = 1 }: TakeJson, code: ProblemCode): Demand {
  if (cost <= limit || limit === 0) return { limit, perMs: Math.round(per * 1000), cost };
  throw new Problem(code, `cost ${cost} is above limit ${limit}, so this call can never be allowed`);
}

/** @param key the client's idempotency key. @throws {Problem} if the call can never be allowed. */
export function takeOf(name: string, json: TakeJson, key: string | null): Take {
  const demand = demandOf(json, "invalid-body");
  return { name, demand, extra: Math.max(0, (json.reserve ?? 0) - demand.cost), key };
}

export const standingFields = {
  allowed: about(
    "True if as many permits as the call's `cost` were available. A `POST` request has then taken them. A `GET` " +
      "request takes no permits",
    v.boolean(),
  ),
  remaining: about("The number of permits that are still available", integer),
  retryAfter: about(
    "The time in seconds until as many permits as the call's `cost` are available, rounded up. It is 0 if the " +
      "call is allowed",
    integer,
  ),
  retryAfterMs: about("The same time as `retryAfter`, but in milliseconds", integer),
  resetAfterMs: about(
    "The time in milliseconds until all permits are available again, if no further call takes any",
    integer,
  ),
};

export const takenFields = {
  ...standingFields,
  reserved: about(
    "The number of extra permits that the call took besides its `cost`. Present only if the request has " +
      "`reserve`, and got at least one extra permit",
    v.optional(integer),
  ),
  reservedMs: about(
    "How long your client may use the permits in `reserved`, in milliseconds. Count from the moment at which the " +
      "client first sent the request",
    v.optional(integer),
  ),
};

export const standingToJson = ({ remaining, retryAfterMs, resetAfterMs }: Standing) => ({
  allowed: retryAfterMs === 0,
  remaining,
  retryAfter: Math.ceil(retryAfterMs / 1000),
  retryAfterMs,
  resetAfterMs,
});
