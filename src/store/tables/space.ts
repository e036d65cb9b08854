/** Measures a store's database, and frees space early near the quota and after a compaction (SPEC O5). */
import { limits } from "../../support/limits.ts";
import { reclaim, type ReclaimScope } from "./cleaning.ts";
import { freeCompacted, mayFreeCompacted } from "./compacted-rows.ts";
import type { StoreTables } from "./tables.ts";
import { stateOf, type Usage } from "../settings/usage.ts";
import { logSemantics } from "../shared/semantics.ts";

export class StoreSpace {
  readonly #tables: StoreTables;
  readonly #measure: () => number;
  /** The last measured size. Null: the database has changed since. */
  #usedBytes: number | null = null;
  /** A scope: freeing has begun, and continues even if usage has fallen. `done`: nothing to free until the next batch. */
  #reclaiming: "no" | ReclaimScope | "done" = "no";

  constructor(tables: StoreTables, measure: () => number = () => 0) {
    this.#tables = tables;
    this.#measure = measure;
  }

  /** Measured once per batch. Above the quota it is measured on every call, as buffered deletions free space later. */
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

  get #needsSpace(): boolean {
    if (this.#reclaiming !== "no") return this.#reclaiming !== "done";
    if (this.#tables.semantics.newest < logSemantics.administration) return false;
    const state = stateOf(this.usage);
    // A peer that misses deleted batches needs a snapshot, for which a large store may have no room.
    return state === "exceeded" || (state === "near" && this.usage.usedBytes <= limits.store.reloadableBytes);
  }

  /** Beyond the quota all old history goes. Freeing only the excess would leave no room for the next burst of writes. */
  get #scope(): ReclaimScope {
    return this.#reclaiming === "old-history" || stateOf(this.usage) === "exceeded" ? "old-history" : "unused";
  }

  /** Called after each batch. Frees some space if the store is near its quota. */
  applied(): void {
    if (this.#reclaiming === "done") this.#reclaiming = "no";
    if (this.#needsSpace) {
      const { history, compaction } = this.#tables;
      // This batch may have exceeded the quota. Freeing at once spares the next write a refusal.
      this.#usedBytes = null;
      const scope = this.#scope;
      const hasMore = reclaim(this.#tables, limits.store.reclaimKeptMs, scope);
      const hasRecent = (history.oldest?.before ?? Infinity) < compaction.compacted;
      if (hasMore) this.#reclaiming = scope;
      else this.#reclaiming = hasRecent ? "unused" : "no";
    }
    this.#usedBytes = null;
  }

  /** Frees some space while no batches arrive. */
  rest(peersSlot: number): void {
    if (!this.mayReclaim(peersSlot)) return;
    const scope = this.#scope;
    if (this.#needsSpace) this.#reclaiming = reclaim(this.#tables, 0, scope) ? scope : "done";
    else freeCompacted(this.#tables, peersSlot);
    this.#usedBytes = null;
  }
}
