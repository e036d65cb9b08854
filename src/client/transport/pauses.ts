/**
 * How long the library pauses before it repeats a request (SPEC G52).
 *
 * After most failures, a short pause is best, because the next attempt may reach another connection or replica. In an
 * overload, such retries would keep Synod overloaded for ever. So the pause then grows with the age of the call, and is
 * random, which keeps the callers that failed together from returning together.
 */
import { pauseAfter } from "../../support/timing/back-off.ts";
import type { SynodError } from "../error.ts";

const backOffMinMs = 50;
const backOffMaxMs = 2_000;
/** The `Retry-After` of each temporary failure. Synod asks for more only if it is overloaded, or limits a rate. */
const usualRetryAfterMs = 1_000;
/** In an overload, the random part of a pause grows up to this time. */
const spreadMaxMs = 8_000;
/**
 * If many clients propose at once, their retries keep each other failing. A proposal that has failed for this long may
 * be in such a crowd, so its pauses may grow up to `crowdSpreadMaxMs`.
 */
const crowdedAfterMs = 15_000;
const crowdSpreadMaxMs = 60_000;

/** The pause after a number of failures, with full jitter, in ms. */
export const backOff = (failures: number): number => Math.random() * pauseAfter(failures, backOffMinMs, backOffMaxMs);

/** A request whose attempt has just failed. */
export interface FailedRequest {
  /**
   * An `urgent` request must not be late, such as a renewal or the wait for a lock. A `proposal` is that of a decision.
   */
  readonly kind: "urgent" | "proposal" | "other";
  readonly error: SynodError;
  /** The failed attempts before this one. */
  readonly failures: number;
  /** The used part of the call's timeout, and the rest. */
  readonly ageMs: number;
  readonly leftMs: number;
}

/** @returns the pause in ms. It exceeds the time that is left if Synod asks for so long a pause. */
export function drawPauseMs({ kind, error, failures, ageMs, leftMs }: FailedRequest): number {
  const askedMs = 1000 * Number(error.details["retryAfter"] ?? 0);
  const isOverloaded = error.code === "overloaded" || (error.code === "no-quorum" && askedMs > usualRetryAfterMs);

  // A long pause could cost a lock or a lease, so an urgent request shortens the pause that an overloaded Synod asks for.
  // That does little harm: such requests are few, and have their own queues at the gateway.
  if (kind === "urgent") {
    const grantedMs = isOverloaded ? Math.min(askedMs, usualRetryAfterMs) : askedMs;
    return Math.max(backOff(failures), grantedMs);
  }

  // Without a sign of overload, the pause is short. A timeout alone is such a sign only for an old proposal. Other calls
  // mostly time out on a dead connection or a slow line, where a long pause only wastes their time.
  const isUnserved = error.status === 503 || error.code === "deadline";
  const mayBeInCrowd = kind === "proposal" && isUnserved && ageMs > crowdedAfterMs;
  if (!isOverloaded && !mayBeInCrowd) return Math.max(backOff(failures), askedMs);

  // In an overload, a random part is added. It leaves the call half of its remaining time for further attempts.
  const spreadMs = Math.min(Math.max(ageMs, askedMs), mayBeInCrowd ? crowdSpreadMaxMs : spreadMaxMs);
  return askedMs + Math.random() * Math.max(0, Math.min(spreadMs, (leftMs - askedMs) / 2));
}
