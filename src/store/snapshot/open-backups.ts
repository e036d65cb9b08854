/**
 * The snapshots that backups are reading, in memory only. Each is the current state at one slot, without history
 * (SPEC Y8). A reader whose snapshot is gone must start over.
 */
import type { LogTime, Revision, Slot } from "../../support/brand.ts";
import { limits } from "../../support/limits.ts";
import type { MemoryShare } from "../../support/memory/memory-budget.ts";
import type { Snapshot } from "./snapshot.ts";

export interface BackupPage {
  readonly slot: Slot;
  readonly revision: Revision;
  readonly time: LogTime;
  readonly rows: string;
  readonly next: string | null;
}

export class OpenBackups {
  readonly #memory: MemoryShare;
  /** By the reader's id, the least recently read first. */
  readonly #open = new Map<string, { readonly snapshot: Snapshot; readonly until: number }>();
  #now = 0;

  constructor(memory: MemoryShare) {
    this.#memory = memory;
  }

  /** The slot of the oldest open snapshot, or Infinity. */
  get firstNeededSlot(): number {
    let first = Infinity;
    for (const { snapshot } of this.#open.values()) first = Math.min(first, snapshot.slot);
    return first;
  }

  /** Closes idle snapshots, because writes must copy the rows they change for each open one. Called in every event. */
  closeUnused(now: number): void {
    this.#now = now;
    if (this.#open.size === 0) return;
    for (const [id, { until }] of this.#open) if (until < now || this.#memory.isExceeded("backups")) this.#close(id);
    this.#report();
  }

  #report(): void {
    const bytes = [...this.#open.values()].reduce((sum, { snapshot }) => sum + snapshot.copiedBytes, 0);
    this.#memory.hold("backups", bytes);
  }

  #close(id: string): void {
    this.#open.get(id)?.snapshot.close();
    this.#open.delete(id);
    this.#report();
  }

  /** @param cursor null for the first page, which calls `open`. @returns null if the snapshot is gone. */
  page(id: string, cursor: string | null, open: () => Snapshot): BackupPage | null {
    if (cursor === null) this.#close(id);
    const snapshot = cursor === null ? open() : this.#open.get(id)?.snapshot;
    if (snapshot === undefined) return null;
    const page = snapshot.page(cursor);
    this.#open.delete(id);
    // A backup of only one page keeps no snapshot open, because a retry of the first page opens a new one.
    if (page.type !== "page" || (cursor === null && page.next === null)) snapshot.close();
    else this.#open.set(id, { snapshot, until: this.#now + limits.backup.backupUnreadMs });
    const [oldest = id] = this.#open.keys();
    if (this.#open.size > limits.backup.openBackups) this.#close(oldest);
    if (page.type !== "page") return null;
    return { slot: snapshot.slot, revision: snapshot.revision, time: snapshot.time, rows: page.rows, next: page.next };
  }
}
