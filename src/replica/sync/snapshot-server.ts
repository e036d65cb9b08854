/**
 * The snapshot that a replica supplies to its peers. There is at most one, in memory only. A peer whose snapshot no
 * longer exists must start over. Upholds L7.
 */
import type { Instant } from "../../support/brand.ts";
import { limits } from "../../support/limits.ts";
import { unshared, type MemoryShare } from "../../support/memory/memory-budget.ts";
import { randomIdentity, type Random } from "../../support/random.ts";
import type { Snapshot } from "../../store/snapshot/snapshot.ts";
import type { Store } from "../../store/store.ts";
import type { PeerReply, SnapshotPage } from "../messages.ts";

/** How long an open snapshot is shared with further peers, in ms. */
const shareMs = 60_000;
/** How long a snapshot stays open without a request, in ms: several times the timeout of a page. */
const unreadMs = 120_000;
/** How long a peer counts as reading after its last page, in ms: the timeout of a page. */
const readingMs = 2 * limits.log.callMs;

/**
 * A special snapshot id. Sent in place of null, it asks for rows that were checked for damage by a rollback to an older
 * release (L15). Versions before 0.3.0 do not check their rows. They refuse this id, like any unknown id.
 */
export const checkedRows = "checked";

export class SnapshotServer {
  readonly #store: Store;
  readonly #memory: MemoryShare;
  #open: { readonly id: string; readonly snapshot: Snapshot; readonly openedAt: Instant } | null = null;
  #readAt = 0;
  #readingUntil = 0;

  constructor(store: Store, memory: MemoryShare = unshared) {
    this.#store = store;
    this.#memory = memory;
  }

  /** Closes a snapshot that is unused, old or too large. An open snapshot slows writes down, and grows with them. */
  closeIfUnused(now: Instant): void {
    this.#store.backups.closeUnused(now);
    if (this.#open === null) return;
    this.#memory.hold("snapshot", this.#open.snapshot.copiedBytes);
    if (this.#memory.isExceeded("snapshot")) return this.#close();
    if (now - this.#open.openedAt > limits.store.snapshotLifeMs || now - this.#readAt > unreadMs) this.#close();
  }

  #close(): void {
    this.#open?.snapshot.close();
    this.#open = null;
    this.#memory.hold("snapshot", 0);
  }

  /** Returns one page. For a request without an id, it opens a new snapshot or shares a recent one. */
  page(request: SnapshotPage, now: Instant, random: Random): PeerReply {
    const { cursor, atLeast = 1 } = request;
    const id = request.id === checkedRows ? null : request.id;
    const { reload, loading, appliedSlot } = this.#store;
    // L14: a replica that must reload its own rows, because they may be wrong, does not pass them on.
    if (reload !== null) return { type: "no-snapshot", state: reload };
    this.closeIfUnused(now);
    // Refuses while another peer reads a snapshot that cannot be shared, or both would replace each other's for ever.
    if (id === null && now < this.#readingUntil && this.#open?.snapshot.isComplete === false)
      return { type: "no-snapshot" };
    this.#readAt = now;
    const earlier = this.#open;
    if (id === null) {
      if (loading) return { type: "no-snapshot" };
      if (appliedSlot < atLeast) return { type: "no-snapshot", state: { slot: appliedSlot, reason: null } };
      if (this.#open === null || now - this.#open.openedAt > shareMs || this.#open.snapshot.slot < atLeast) {
        this.#close();
        this.#open = { id: randomIdentity(random), snapshot: this.#store.openSnapshot(), openedAt: now };
      }
    } else if (id !== this.#open?.id) return { type: "no-snapshot" };
    if (this.#open === null) return { type: "no-snapshot" };
    const page = this.#open.snapshot.page(cursor);
    if (page.type === "overtaken" && id !== null) return { type: "no-snapshot" };
    if (page.type !== "page") {
      const wasShared = id === null && this.#open === earlier;
      this.#close();
      // The shared snapshot has lost rows to a compaction. A new snapshot is complete.
      return wasShared ? this.page(request, now, random) : { type: "no-snapshot" };
    }
    this.#readingUntil = page.next === null ? 0 : now + readingMs;
    return {
      type: "snapshot-page",
      id: this.#open.id,
      slot: this.#open.snapshot.slot,
      rows: page.rows,
      next: page.next,
    };
  }
}
