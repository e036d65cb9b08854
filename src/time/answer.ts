/** The answer of a time source, and the checks that it must pass (RFC 5905, sections 7.4 and 8). Pure. */
import type { Stamps } from "./exchange.ts";
import { leapUnsynchronised } from "./leap.ts";

/**
 * The response of a time source to one request. You need this type only if you write your own `TimeSource`. Your
 * source's method `ask` receives a function `base`, which reads the local clock in milliseconds. Use it for `t1` and
 * `t4`. `t2` and `t3` are in milliseconds since 1970.
 */
export interface Answer extends Stamps {
  /** The resolution of the source's clock, in milliseconds. */
  readonly tickMs: number;
  /**
   * NTP's leap indicator, which is normally 0. The value 1 announces an extra leap second, and 2 announces a skipped
   * second. The value 3 means that the source does not know the time.
   */
  readonly leap: number;
  /**
   * NTP's stratum, from 1 to 15. A source with its own reference clock, such as a GPS receiver, has 1. A source that
   * gets its time from such a source has 2, and so on.
   */
  readonly stratum: number;
  /** The round-trip time between the source and the reference clock from which it gets its time, in milliseconds. */
  readonly rootDelayMs: number;
  /**
   * The uncertainty of the source's clock, in milliseconds. The source claims that its time is wrong by at most this
   * value plus half of `rootDelayMs`.
   */
  readonly rootDispersionMs: number;
}

/** The reason why a `SynodClock` does not use the response of a time source. */
export type AnswerRefusal =
  /** The response has a missing or invalid field, or belongs to another request. */
  | "malformed"
  /** The source says that it does not know the time: `leap` is 3, or `stratum` is not between 1 and 15. */
  | "unsynchronised"
  /** The source says that its time may be wrong by 16 seconds or more. */
  | "too-distant"
  /** The source's clock or the local clock went backwards between the request and the response. */
  | "backwards"
  /** The source took more than 4 seconds from receiving the request to sending the response. */
  | "held";

/** The reason why a request to a time source gave no usable time. */
export type TimeFailure =
  /** The request timed out or failed, for example because of a network error or the HTTP status 500. */
  | { readonly type: "lost" }
  /** The source has had too many requests (HTTP status 429). The clock does not ask it for `retryAfterMs` ms. */
  | { readonly type: "rate"; readonly retryAfterMs: number }
  /** The source has denied access (HTTP status 401 or 403). The clock asks it again later. */
  | { readonly type: "denied" }
  /** The source has responded, but the clock cannot use the response. */
  | { readonly type: "refused"; readonly reason: AnswerRefusal };

const maxRootMs = 16_000;
/** chrony has the same limit. */
const maxHeldMs = 4_000;

export function refusalOfAnswer(answer: Answer): AnswerRefusal | null {
  const { t1, t2, t3, t4, tickMs, leap, stratum, rootDelayMs, rootDispersionMs } = answer;
  const amounts = [tickMs, rootDelayMs, rootDispersionMs];
  if (![t1, t2, t3, t4, ...amounts].every(Number.isFinite) || amounts.some((amount) => amount < 0)) return "malformed";
  if (leap === leapUnsynchronised || !(stratum >= 1 && stratum <= 15)) return "unsynchronised";
  if (rootDelayMs / 2 + rootDispersionMs >= maxRootMs) return "too-distant";
  if (t4 < t1 || t3 < t2) return "backwards";
  return t3 - t2 > maxHeldMs ? "held" : null;
}
