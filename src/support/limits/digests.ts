/** Limits of the comparison of replicas (SPEC L13), and of migrations. */
import { KiB, MiB } from "./sizes.ts";

export const digestLimits = {
  /**
   * Replicas compare the hashes of one page of their rows each time the log has grown by this many slots (entries).
   * A comparison writes at most one row in each region.
   */
  digestSlots: 32,
  /** The rows of each table in that page, and the bytes of its keys and values. Hashing them takes a few ms. */
  digestPageRows: 256,
  digestPageBytes: 256 * KiB,
  /**
   * The shortest time between two comparisons, in ms. It limits the processor time that hashing takes. A pass over
   * 100,000 small keys therefore takes at least 400 s.
   */
  digestGapMs: 1_000,
  /** How long the leader waits for the hashes of all replicas, in ms. */
  digestWaitMs: 2_000,
  /** How long `/status` warns after a replica's rows were found to be wrong, in ms. */
  reloadWarningMs: 24 * 3_600_000,

  /** The rows that one step of a migration examines, and the bytes that it moves. */
  migrationRows: 2_000,
  migrationBytes: 1 * MiB,
  /** A busy store runs one step of a migration after this number of batches. */
  migrationSlots: 16,
} as const;
