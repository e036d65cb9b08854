/** The limits of the store as a value, so that tests can use shorter times. */
import { limits } from "../../support/limits.ts";

export interface StoreLimits {
  readonly commandLifeMs: number;
  readonly stampAheadMs: number;
  readonly deadlineAheadMs: number;
  readonly sessionLifeMs: number;
  readonly historyMs: number;
  readonly historyRevisions: number;
  readonly unchangedBatchMs: number;
  readonly keptSlots: number;
  /** The number of delayed rows at which their writing begins. */
  readonly unwrittenRows: number;
  readonly pendingCommandCharacters: number;
  readonly clearedBatchesPerApply: number;
  readonly clearedOutcomesPerApply: number;
  readonly snapshotPageRows: number;
  readonly snapshotPageBytes: number;
  readonly backupPageRows: number;
  readonly keptRestorePages: number;
  readonly maxSkewMs: number;
  readonly endedJobs: number;
  readonly waitingJobs: number;
  readonly queueBytes: number;
  readonly deadJobs: number;
  readonly openParts: number;
  readonly jobCommandKeys: number;
}

export const defaultLimits = (): StoreLimits => ({ ...limits.store, ...limits.log, ...limits.jobs, ...limits.backup });

/**
 * A command's outcome is "brief" if its deadline is at most this far ahead. It is then kept in memory, and reloaded
 * from its batch's row after a restart. Other outcomes need their own rows. A leader's own commands are always brief.
 */
export const briefMs = (given: StoreLimits): number => given.commandLifeMs + given.stampAheadMs;
