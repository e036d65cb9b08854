/** The options and results of rate limits, and the checks of their arguments. */
import { utf8Length } from "../../support/bytes.ts";
import { rateLimitLimits } from "../../support/limits/rate-limits.ts";
import type { Demand } from "../../support/refusal-memory.ts";
import { invalid, type SynodError } from "../error.ts";
import { callRules, checkArgument, is, orDigits, type CallOptions } from "../options.ts";

/** A rate limit, and what a call needs of it. */
export interface PeekLimitOptions extends CallOptions {
  /** The most permits in any interval of `per` seconds. */
  readonly limit: number;
  /** The length of the interval, in seconds: from 0.001 to 366 days. */
  readonly per: number;
  /** The permits that this call needs, at most `limit`. Default: 1. */
  readonly cost?: number | undefined;
}

/** The options of `limit`. */
export interface LimitOptions extends PeekLimitOptions {
  /**
   * Takes up to this many permits in one request, and gives them to later calls without a request. Unused ones expire
   * after a tenth of `per` (0.5 to 60 s) and are lost, so the limit may be reached early. Default: no reserve.
   */
  readonly reserve?: number | undefined;
  /** What the call does if Synod does not answer within `timeout`. Default: `throw`. */
  readonly ifUnreachable?: "throw" | "allow" | "refuse" | undefined;
  /** Seconds until the call gives up. It cannot exceed the client's `timeout`, which is the default. */
  readonly timeout?: number | undefined;
}

/** Whether a call of a rate limit may go ahead. */
export interface LimitResult {
  /** True if the permits were taken. From `peekLimit`: true if they are available. */
  readonly allowed: boolean;
  /** The permits that are left. An estimate if the result comes from a reserve or a remembered refusal. */
  readonly remaining: number;
  /** Seconds until enough permits are available, rounded up as `Retry-After` needs it. 0 if the call is allowed. */
  readonly retryAfter: number;
  /** The same time in ms. */
  readonly retryAfterMs: number;
  /** Present if Synod was not reached, and `ifUnreachable` has decided. */
  readonly error?: SynodError;
}

const { nameBytes, permits, perSeconds } = rateLimitLimits;
const permitsRule = orDigits(is.integer(1, permits));

export const peekRules = {
  ...callRules,
  limit: permitsRule,
  per: orDigits(is.number(0.001, perSeconds)),
  cost: permitsRule,
} as const;

export const limitRules = {
  ...peekRules,
  reserve: permitsRule,
  ifUnreachable: is.oneOf("throw", "allow", "refuse"),
  timeout: orDigits(is.number(0.001)),
} as const;

/** @throws {SynodError} `invalid-argument` */
export function checkName(method: string, name: string): void {
  checkArgument(`${method}: the name`, name, is.string);
  if (name === "" || utf8Length(name) > nameBytes || name.includes("\0") || !name.isWellFormed())
    throw invalid(`${method}: the name must be valid Unicode of 1 to ${nameBytes} bytes, none of them zero`);
}

/** @throws {SynodError} `invalid-argument` if the call can never be allowed. */
export function demandOf(method: string, { limit, per, cost = 1 }: PeekLimitOptions): Demand {
  if (cost > limit) throw invalid(`${method}: cost ${cost} is above limit ${limit}, so this call can never be allowed`);
  return { limit, perMs: Math.round(per * 1000), cost };
}

export const resultOf = ({
  remaining,
  retryAfterMs,
}: Pick<LimitResult, "remaining" | "retryAfterMs">): LimitResult => ({
  allowed: retryAfterMs === 0,
  remaining,
  retryAfter: Math.ceil(retryAfterMs / 1000),
  retryAfterMs,
});
