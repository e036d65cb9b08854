/**
 * The snapshot that a replica supplies to its peers. There is at most one, in memory only. A peer whose snapshot no
 * longer exists must start over. Upholds L7.
 */
import type { Instant } from "../../support/brand.ts";
import { limits } from "../../support/limits.ts";
import { unshared, type MemoryShare } from "../../support/memory/memory-budget.ts";
import { randomIdentity, type Random } from "../../support/random.ts";
import type { BatchForm, Snapshot } from "../../store/snapshot/snapshot.ts";
import type { Store } from "../../store/store.ts";
import { newCheckedSnapshot, type PeerReply, type SnapshotPage } from "../messages.ts";

/** How long an open snapshot is shared with further peers, in ms. */
const shareMs = 60_000;
/** How long a snapshot stays open without a request, in ms: several times the timeout of a page. */
const unreadMs = 120_000;
/** How long a peer counts as reading after its last page, in ms: the timeout of a page. */
const readingMs = 2 * limits.log.callMs;

const refusal: PeerReply = { type: "no-snapshot" };

const formOf = ({ acceptsGaps }: SnapshotPage): BatchForm => (acceptsGaps === true ? "stored" : "every-slot");

type Page = Extract<ReturnType<Snapshot["page"]>, { type: "page" }>;

interface OpenSnapshot {
  readonly id: string;
  readonly snapshot: Snapshot;
  readonly openedAt: Instant;
}

export class SnapshotServer {
  readonly #store: Store;
  readonly #memory: MemoryShare;
  #open: OpenSnapshot | null = null;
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

  /** Answers a peer's request for one page. */
  page(request: SnapshotPage, now: Instant, random: Random): PeerReply {
    const { reload } = this.#store;
    // L14: a replica that must reload its own rows, because they may be wrong, does not pass them on.
    if (reload !== null) return { type: "no-snapshot", state: reload };
    this.closeIfUnused(now);
    // This version always checks its rows, so both ways to ask for a new snapshot get the same one.
    const isFirst = request.id === null || request.id === newCheckedSnapshot;
    return isFirst ? this.#firstPage(request, now, random) : this.#laterPage(request, now);
  }

  /** Shares the open snapshot if it is recent enough, and otherwise opens a new one. */
  #firstPage(request: SnapshotPage, now: Instant, random: Random): PeerReply {
    const { cursor, atLeast = 1 } = request;
    const { loading, appliedSlot } = this.#store;
    const earlier = this.#open;
    // Refuses while another peer reads a snapshot that cannot be shared, or both would replace each other's for ever.
    if (now < this.#readingUntil && earlier?.snapshot.isComplete === false) return refusal;
    this.#readAt = now;
    if (loading) return refusal;
    if (appliedSlot < atLeast) return { type: "no-snapshot", state: { slot: appliedSlot, reason: null } };

    const isShared = earlier !== null && now - earlier.openedAt <= shareMs && earlier.snapshot.slot >= atLeast;
    const open = isShared ? earlier : this.#openNew(now, random);
    const page = open.snapshot.page(cursor, formOf(request));
    if (page.type === "page") return this.#reply(open, page, now);
    this.#close();
    // The shared snapshot has lost rows to a compaction. A new snapshot is complete.
    return isShared ? this.#firstPage(request, now, random) : refusal;
  }

  /** Continues the snapshot that the peer has begun to read. After a refusal, the peer starts over. */
  #laterPage(request: SnapshotPage, now: Instant): PeerReply {
    this.#readAt = now;
    const open = this.#open;
    if (open === null || open.id !== request.id) return refusal;
    const page = open.snapshot.page(request.cursor, formOf(request));
    if (page.type === "page") return this.#reply(open, page, now);
    // If a faster peer has overtaken this one, the snapshot stays open for the faster peer.
    if (page.type !== "overtaken") this.#close();
    return refusal;
  }

  #openNew(now: Instant, random: Random): OpenSnapshot {
    this.#close();
    this.#open = { id: randomIdentity(random), snapshot: this.#store.openSnapshot(), openedAt: now };
    return this.#open;
  }

  #reply({ id, snapshot }: OpenSnapshot, { rows, next }: Page, now: Instant): PeerReply {
    this.#readingUntil = next === null ? 0 : now + readingMs;
    return { type: "snapshot-page", id, slot: snapshot.slot, rows, next };
  }
}
