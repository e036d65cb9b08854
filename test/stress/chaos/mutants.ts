/**
 * Mutants: clients with a deliberate mistake, which must cause a violation. They prove that the checks can fail. The
 * cluster is unchanged.
 */
import type { WriteOutcome } from "./recording.ts";

export const mutants = ["stale-reads", "lost-acknowledgement"] as const;

/**
 * `stale-reads` records local reads as linearizable. `lost-acknowledgement` records writes with unknown outcome as
 * successful.
 */
export type Mutant = (typeof mutants)[number];

/** The outcome that `lost-acknowledgement` records. It invents a revision just above the last one seen. */
export const claimed = (told: WriteOutcome, last: number): WriteOutcome =>
  told.type === "unknown" ? { type: "acknowledged", revision: last + 0.5, version: null, changed: true } : told;
