/** The objects that manage the store's tables. */
import type { Sql } from "../../support/storage/sql.ts";
import { History } from "../engine/history/history.ts";
import { AppliedSemantics } from "../engine/meta/applied-semantics.ts";
import { Compaction } from "../engine/history/compaction.ts";
import { ClearedDeletions } from "../engine/history/cleared-deletions.ts";
import type { BeforeChange } from "./earlier-rows.ts";
import { JobOrder } from "../jobs/storage/order.ts";
import { JobRows } from "../jobs/storage/rows.ts";
import { Keys } from "../engine/keys/keys.ts";
import { Leases } from "../engine/leases/leases.ts";
import { LocalNotes } from "../engine/meta/local-notes.ts";
import { Outcomes, decodeBrief } from "./outcomes.ts";
import { PendingRows } from "../engine/pending/pending-rows.ts";
import { RateLimits } from "./rate-limits.ts";
import { Ranges } from "../engine/keys/ranges.ts";
import { WaitListEntries } from "../locks/entries.ts";
import { WaitListStarts } from "../locks/starts.ts";
import { restoreRows } from "./recovery.ts";
import { Restores } from "../restore/state.ts";
import { Sessions } from "./sessions.ts";
import { NamespaceSettings } from "../settings/settings.ts";
import type { StoreLimits } from "../shared/store-limits.ts";

export interface StoreTables {
  /** Flushes the pending rows before a statement that needs them. */
  readonly sql: Sql;
  readonly pending: PendingRows;
  readonly limits: StoreLimits;
  readonly keys: Keys;
  readonly ranges: Ranges;
  readonly waitLists: WaitListEntries;
  readonly leases: Leases;
  readonly jobOrder: JobOrder;
  readonly jobRows: JobRows;
  readonly sessions: Sessions;
  readonly outcomes: Outcomes;
  readonly rateLimits: RateLimits;
  readonly history: History;
  readonly compaction: Compaction;
  readonly clearedDeletions: ClearedDeletions;
  readonly semantics: AppliedSemantics;
  readonly settings: NamespaceSettings;
  readonly restores: Restores;
  readonly notes: LocalNotes;
  /** One listener for each open snapshot. */
  readonly snapshots: Set<BeforeChange>;
}

/** @param exists false for a store without tables, which was never written. */
export function openTables(sql: Sql, limits: StoreLimits, exists: boolean): StoreTables {
  const pending = new PendingRows(sql, exists);
  const history = new History(sql, limits, exists);
  const snapshots = new Set<BeforeChange>();
  const beforeChange: BeforeChange = (kind, id) => snapshots.forEach((keep) => keep(kind, id));
  const notes = new LocalNotes(sql, exists);
  const outcomes = new Outcomes(sql, limits, exists, notes, beforeChange);
  const recent = history.newest === null ? [] : history.recentOutcomes(history.newest.stamp);
  // An outcome with the deadline 0 only serves `restoreRows`.
  for (const one of recent.flatMap(decodeBrief)) if (one.deadline > 0) outcomes.restore(one);
  const leases = new Leases(pending, limits.maxSkewMs, beforeChange);
  const keys = new Keys(sql, exists);
  restoreRows(keys, history);
  const ranges = new Ranges(keys, exists);
  const semantics = new AppliedSemantics(sql, exists);
  return {
    sql: pending,
    pending,
    limits,
    keys,
    ranges,
    waitLists: new WaitListEntries(ranges, new WaitListStarts(keys, notes)),
    leases,
    jobOrder: new JobOrder(pending),
    jobRows: new JobRows(pending, keys, semantics, history.newest?.revision),
    sessions: new Sessions(sql, limits, exists, notes, beforeChange),
    outcomes,
    rateLimits: new RateLimits(pending, limits, exists, notes, beforeChange),
    history,
    compaction: new Compaction(sql, exists, limits.clearedBatchesPerApply),
    clearedDeletions: new ClearedDeletions(sql, exists),
    semantics,
    settings: new NamespaceSettings(keys, semantics),
    restores: new Restores(sql, exists),
    notes,
    snapshots,
  };
}
