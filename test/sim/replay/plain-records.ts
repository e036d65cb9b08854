/** The records of the store's reference model, which the checkers also read. */
import type { Command, Outcome } from "../../../src/store/shared/command.ts";
import type { Entry } from "../../../src/store/shared/entry.ts";
import type { ByteString } from "../../../src/support/brand.ts";

/** One change of one key. `entry` is null for a deletion. */
export interface PlainChange {
  readonly key: ByteString;
  readonly revision: number;
  readonly entry: Entry | null;
  readonly previous: Entry | null;
}

export interface PlainLease {
  readonly ttlMs: number;
  readonly renewal: number;
  readonly renewedAt: number;
  readonly granted: boolean;
  readonly group: string | null;
  /** The end of the hold, if the lease is suspect. */
  readonly heldUntil: number | null;
  /** The last renewal was a grace. */
  readonly graced?: boolean;
}

/** A lease that was held instead of ended (H1). */
export interface LeaseHold {
  readonly lease: string;
  readonly slot: number;
  readonly heldUntil: number;
}

/** A lease that ended, with the log time at which it was due to expire. */
export interface LeaseEnd {
  readonly lease: string;
  readonly by: "expire" | "revoke";
  readonly slot: number;
  readonly dueAt: number;
  readonly revision: number;
  readonly keys: number;
  /** The lease was held before it ended. */
  readonly held: boolean;
  /** The size of its lease group and the number of missing leases at that time. Null without a group. */
  readonly group: { readonly leases: number; readonly missing: number } | null;
}

export interface Remembered {
  readonly fingerprint: string | undefined;
  readonly deadline: number;
  readonly outcome: Outcome;
}

export interface PlainLimits {
  readonly deadlineAheadMs: number;
  readonly sessionLifeMs: number;
  /** The maximum number of entries in a queue. */
  readonly waitListEntries: number;
}

export const isTemporary = (outcome: Outcome): boolean =>
  outcome.type === "refused" && ["busy", "queue-full"].includes(outcome.why);

/** Whether the command retries an attempt that was rejected temporarily. */
export const isLaterAttempt = (
  { again, deadline }: Command,
  { outcome, deadline: before }: { readonly outcome: Outcome; readonly deadline: number },
): boolean => again === true && isTemporary(outcome) && deadline > before;
