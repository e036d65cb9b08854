/** Limits of renewals that share a batch of the log and a row of the store (SPEC E7-E13). */
import { KiB } from "./sizes.ts";

export const renewalLimits = {
  /** Renewals that may wait leave this long after the previous batch, in ms. Well below `leaderHedgeMostMs`. */
  renewalGapMs: 1_000,
  /** A lease with a shorter ttl never waits, in ms: its owner has little time for a second attempt. */
  waitingTtlMs: 10_000,
  /**
   * No renewal waits beyond this part of its ttl. It is above the third at which owners renew, and below the 7/16 from
   * which a barrier counts as evidence that they could (E4).
   */
  waitingTtlShare: 0.4,
  /** Nor beyond this age of its lease, in ms. It limits how much waiting prolongs a loop over many long leases. */
  waitingAgeMs: 35_000,
  /**
   * No renewal waits while a lease is this near to its end, in ms, and older than 0.4 ttl. Its own renewal may be stuck
   * behind waiting ones in a client with few connections, and the library gives a short lock up at half its ttl.
   */
  nearEndMs: 3_000,
  /** The row that renewals share, in bytes: about 500 leases. Each batch with a renewal writes all of it. */
  sharedRenewalBytes: 32 * KiB,
} as const;
