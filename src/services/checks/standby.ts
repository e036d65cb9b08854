/**
 * Decides when a standby takes over the health checks of another region (SPEC S10). A Checker is the Durable Object
 * that runs the checks of one region. It reports to its standbys, which are Checkers in other regions. If the reports
 * stop, a standby writes a takeover record to the log. It runs the checks unless the first Checker removes that record
 * in time. `workers/objects/checker/checker-executor.ts` carries out the steps. Pure.
 */
import { limits } from "../../support/limits.ts";
import { intervalOf } from "./check-times.ts";
import type { LocatedCheck } from "../model.ts";

/** The durable state of a standby. Its alarm is the only clock that it needs. */
export interface Standby {
  /** The ms that the Checker in charge has to remove a takeover record. It reads the log at least twice meanwhile. */
  readonly waitMs: number;
  /** The revision of this standby's takeover record. Null while another Checker is in charge. */
  readonly record: number | null;
}

/** The state of a standby that was notified of a check before any Checker has reported to it. */
export const newStandby: Standby = { waitMs: 2 * limits.services.checkReportMs, record: null };

/**
 * The `waitMs` for the standbys.
 * @param checks the checks of the Checker in charge, which reads the log as often as it runs its most frequent check.
 */
export function waitFor(checks: readonly LocatedCheck[]): number {
  const pauseMs = checks.reduce((least, check) => Math.min(least, intervalOf(check)), Infinity);
  return pauseMs === Infinity ? newStandby.waitMs : 2 * Math.max(limits.services.checkReportMs, pauseMs);
}

/**
 * How long a standby waits for a report, in ms.
 * @param rank 0 for the first standby. Later standbys wait longer, so that the first has time to take over.
 */
export const silenceMs = ({ waitMs }: Standby, rank: number): number => (2 * rank + 1) * waitMs;

/**
 * The state after another Checker has removed this standby's takeover record. That Checker is alive although its
 * reports do not arrive, so the standby waits longer.
 */
export const refused = ({ waitMs }: Standby): Standby => ({
  waitMs: Math.min(2 * waitMs, Math.max(waitMs, limits.services.checkListAgeMs)),
  record: null,
});
