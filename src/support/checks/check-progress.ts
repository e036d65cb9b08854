/** Derives a health check's status from its successive results, and for how long it has failed (SPEC S7). Pure. */

/** A status, and the consecutive results that contradict it. Passing and warning both count as success. */
interface Progress<Status> {
  readonly status: Status;
  readonly streak: number;
}

/** Counts one result. As in Consul, the status changes only after a threshold of consecutive contradicting results. */
export function applyResult<Status extends string>(
  { status, streak }: Progress<Status>,
  says: Status,
  thresholds: { readonly successBeforePassing?: number; readonly failuresBeforeCritical?: number },
): Progress<Status> {
  if ((status === "critical") === (says === "critical")) return { status: says, streak: 0 };
  const needed = says === "critical" ? thresholds.failuresBeforeCritical : thresholds.successBeforePassing;
  return streak + 1 >= (needed ?? 0) ? { status: says, streak: 0 } : { status, streak: streak + 1 };
}

export interface CheckFailure {
  /** The store has confirmed that the check was critical without interruption up to this revision. */
  readonly revision: number;
  /** The time between the failed runs so far, in ms. */
  readonly ms: number;
  /** When the last failed run ended, in ms. */
  readonly at: number;
}

/** What the store knows about a check that is critical at `revision`. */
export interface Verdict {
  readonly revision: number;
  /** False if the check has recovered or its registration has changed since the revision of the `CheckFailure`. */
  readonly continues: boolean;
}

/** The outcome of storing a result. `verdict` is null unless the check is critical and has `deregisterAfter`. */
export type Stored = { readonly revision: number; readonly verdict: Verdict | null };

type Timed = Omit<CheckFailure, "revision">;

/**
 * Adds the time since the last failed run.
 * @param mostMs the most that is added, because a longer gap means that nobody was checking.
 */
export function afterFailedRun<Known extends Timed>(known: Known, now: number, mostMs: number): Known {
  return { ...known, ms: known.ms + Math.max(0, Math.min(now - known.at, mostMs)), at: now };
}

export const afterVerdict = (known: Timed | null, { revision, continues }: Verdict, now: number): CheckFailure =>
  known !== null && continues ? { ...known, revision } : { revision, ms: 0, at: now };
