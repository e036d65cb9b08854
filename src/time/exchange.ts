/**
 * One exchange of time stamps between two clocks (RFC 5905, section 8): the offset, and how wrong it can be. Pure.
 * Works in any unit. Differences are taken first, so that large stamps lose no precision.
 */
import { differenceSeconds } from "./timestamps.ts";

export interface Stamps {
  /** The time at which the request was sent, by the local clock. */
  readonly t1: number;
  /** The time at which the request arrived, by the source's clock. */
  readonly t2: number;
  /** The time at which the response was sent, by the source's clock. */
  readonly t3: number;
  /** The time at which the response arrived, by the local clock. */
  readonly t4: number;
}

export interface Exchange {
  /** Theta: the other clock minus ours. */
  readonly offset: number;
  /** Delta: the time on the network, in both directions together. Never negative. */
  readonly delay: number;
  /** The true offset is within `offset` plus or minus this, even if all of the delay was in one direction. */
  readonly errorBound: number;
}

/** @param tick the larger resolution of the two clocks. Each stamp may be that much too early. */
export function exchange({ t1, t2, t3, t4 }: Stamps, tick = 0): Exchange {
  const delay = Math.max(0, t4 - t1 - (t3 - t2));
  return { offset: (t2 - t1 + (t3 - t4)) / 2, delay, errorBound: delay / 2 + tick };
}

/** `exchange` for NTP's 64-bit stamps of any era, in seconds. Each difference is signed and modulo 2^64. */
export function exchangeOfTimestamps(
  stamps: { readonly t1: bigint; readonly t2: bigint; readonly t3: bigint; readonly t4: bigint },
  tick = 0,
): Exchange {
  const since = (timestamp: bigint): number => differenceSeconds(timestamp, stamps.t1);
  // Subtract t1 as whole numbers first, so that the conversion to floating point loses no digits.
  return exchange({ t1: 0, t2: since(stamps.t2), t3: since(stamps.t3), t4: since(stamps.t4) }, tick);
}

/** PHI: how fast the dispersion of a clock grows in RFC 5905, per unit of time. */
export const frequencyTolerance = 15e-6;

/** Epsilon in RFC 5905: the precision of both clocks, and the possible drift of ours during the exchange. */
export const dispersionOf = (ownPrecision: number, theirPrecision: number, waited: number): number =>
  ownPrecision + theirPrecision + frequencyTolerance * waited;
