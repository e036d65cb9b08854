/** The objects that manage the store's tables, for the digest and the snapshots. */
import type { Sql } from "../support/sql.ts";
import type { History } from "./history.ts";
import type { AppliedSemantics } from "./applied-semantics.ts";
import type { Compaction } from "./compaction.ts";
import type { ClearedDeletions } from "./cleared-deletions.ts";
import type { JobOrder } from "./jobs/order.ts";
import type { Keys } from "./keys.ts";
import type { Leases } from "./leases.ts";
import type { LocalNotes } from "./local-notes.ts";
import type { Outcomes } from "./outcomes.ts";
import type { Ranges } from "./ranges.ts";
import type { Sessions } from "./sessions.ts";
import type { StoreLimits } from "./store-limits.ts";

export interface StoreTables {
  readonly sql: Sql;
  readonly limits: StoreLimits;
  readonly keys: Keys;
  readonly ranges: Ranges;
  readonly leases: Leases;
  readonly jobOrder: JobOrder;
  readonly sessions: Sessions;
  readonly outcomes: Outcomes;
  readonly history: History;
  readonly compaction: Compaction;
  readonly clearedDeletions: ClearedDeletions;
  readonly semantics: AppliedSemantics;
  readonly notes: LocalNotes;
}
