/**
 * Measures a store's database, and decides when to free space early (SPEC O5).
 *
 * The problem: usually each batch of the log deletes a few old rows. But a full store refuses writes, so no batches
 * arrive, and it would stay full. A user's compaction would free nothing in an idle store either.
 *
 * | The database is      | What is deleted early                                     | When                         |
 * | -------------------- | --------------------------------------------------------- | ---------------------------- |
 * | well below its quota | what a compaction has made unreadable (`freeCompacted`)   | while idle                   |
 * | near its quota       | all rows that no read needs (`reclaim`, scope `unused`)   | after each batch, while idle |
 * | over its quota       | also history older than `historyMs` (scope `old-history`) | after each batch, while idle |
 *
 * Each call deletes a limited number of rows, so the work takes many calls.
 */
import { limits } from "../../support/limits.ts";
import { reclaim, type ReclaimScope } from "./cleaning.ts";
import { freeCompacted, mayFreeCompacted } from "./compacted-rows.ts";
import type { StoreTables } from "./tables.ts";
import { stateOf, type Usage } from "../settings/usage.ts";
import { logSemantics } from "../shared/semantics.ts";

/** How far `reclaim` has got. */
type Reclaiming =
  /** The usage decides whether it begins. */
  | "not-begun"
  /** It has begun with this scope. It goes on to its end, even if the usage has fallen meanwhile. */
  | ReclaimScope
  /** The idle store has found nothing more to delete. Only a new batch can change that. */
  | "nothing-left";

export class StoreSpace {
  readonly #tables: StoreTables;
  readonly #measure: () => number;
  /** The last measured size. Null: the database has changed since. */
  #usedBytes: number | null = null;
  #reclaiming: Reclaiming = "not-begun";

  /** @param measure returns the size of the database in bytes. */
  constructor(tables: StoreTables, measure: () => number = () => 0) {
    this.#tables = tables;
    this.#measure = measure;
  }

  /**
   * The size is measured once after each batch. But deletions reach SQLite a little later, and a full store gets no
   * further batch that would reveal them. So over the quota, each call measures again.
   */
  get usage(): Usage {
    const { quota, boundsDecisions } = this.#tables.settings.current;
    const quotaBytes = quota ?? limits.store.defaultQuotaBytes;
    if (this.#usedBytes === null || this.#usedBytes >= quotaBytes) this.#usedBytes = this.#measure();
    return { usedBytes: this.#usedBytes, quotaBytes, ...(boundsDecisions && { boundsDecisions }) };
  }

  /** True if `rest` has work. */
  mayReclaim(peersSlot: number): boolean {
    return this.#needsSpace || mayFreeCompacted(this.#tables, peersSlot);
  }

  /** Called after each batch. Frees some space if the store is near its quota. */
  applied(): void {
    if (this.#reclaiming === "nothing-left") this.#reclaiming = "not-begun";
    if (this.#needsSpace) this.#reclaiming = this.#reclaimAfterBatch();
    this.#usedBytes = null;
  }

  #reclaimAfterBatch(): Reclaiming {
    const { history, compaction } = this.#tables;
    // This batch may have taken the store over its quota. A new measurement then widens the scope at once, so that the
    // next write need not be refused.
    this.#usedBytes = null;
    const scope = this.#scope;
    const hasMore = reclaim(this.#tables, limits.store.reclaimKeptMs, scope);

    // `reclaim` has spared the batches of the last seconds, which peers may still need. If some of them are compacted,
    // a later call must delete them.
    const hasCompactedBatches = (history.oldest?.before ?? Infinity) < compaction.compacted;
    if (hasMore) return scope;
    return hasCompactedBatches ? "unused" : "not-begun";
  }

  /**
   * Called while no batches arrive. Frees some space.
   * @param peersSlot the last slot of the log that all other replicas are known to have.
   */
  rest(peersSlot: number): void {
    if (!this.mayReclaim(peersSlot)) return;
    const scope = this.#scope;
    if (this.#needsSpace) {
      const hasMore = reclaim(this.#tables, 0, scope);
      this.#reclaiming = hasMore ? scope : "nothing-left";
    } else {
      freeCompacted(this.#tables, peersSlot);
    }
    this.#usedBytes = null;
  }

  /** Whether `reclaim` should run. */
  get #needsSpace(): boolean {
    if (this.#reclaiming === "nothing-left") return false;
    if (this.#reclaiming !== "not-begun") return true;
    if (hasNoQuotaInOlderLog(this.#tables)) return false;

    const state = stateOf(this.usage);
    if (state === "exceeded") return true;
    // A peer that has missed a deleted batch must load a snapshot beside its old rows. A very large store may have no
    // room for that, so it keeps its batches until it is over its quota.
    return state === "near" && this.usage.usedBytes <= limits.store.reloadableBytes;
  }

  /**
   * Once the store was over its quota, all old history goes. Freeing only the excess would leave no room for the next
   * burst of writes.
   */
  get #scope(): ReclaimScope {
    return this.#reclaiming === "old-history" || stateOf(this.usage) === "exceeded" ? "old-history" : "unused";
  }
}

// --- logs from before 0.3.0, which must replay as they did then ---

/** Before 0.3.0, a namespace had no quota. */
const hasNoQuotaInOlderLog = ({ semantics }: StoreTables): boolean => semantics.newest < logSemantics.administration;
