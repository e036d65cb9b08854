/**
 * Counts the snapshots that a replica has begun to load without catching up, and delays further ones (SPEC L35). Every
 * loaded row is billed, also if the load fails. A load may fail by crashing its replica, so each attempt is stored when
 * it begins. The record has a table of its own, because a load replaces all tables of the store.
 */
import type { Instant, Slot } from "../../support/brand.ts";
import { limits } from "../../support/limits.ts";
import { hasTable, numberIn, type Sql } from "../../support/storage/sql.ts";
import { pauseAfter } from "../../support/timing/back-off.ts";

export interface FailedLoads {
  readonly count: number;
  /** The earliest time of the next load. Absent during a load. */
  readonly retryAt?: number;
}

interface Attempts {
  readonly count: number;
  /** The pages that the last attempt has loaded. */
  readonly pages: number;
  /** The slot of the last attempt. A replica that has passed it in another way needs no snapshot any more. */
  readonly slot: number;
  /** Null until the replica wants another snapshot, which shows that the last attempt has failed. */
  readonly retryAt: number | null;
}

const none: Attempts = { count: 0, pages: 0, slot: 0, retryAt: null };

/** One failure is usual, because each deployment causes one. Pauses and the warning begin with this many. */
const repeatedFailures = 2;

export class LoadAttempts {
  readonly #sql: Sql;
  /** Null until it is first needed, so that a replica's start reads nothing for it. */
  #known: Attempts | null = null;

  constructor(sql: Sql) {
    this.#sql = sql;
  }

  /** The pages that the last attempt has loaded. */
  get pages(): number {
    return this.#stored.pages;
  }

  /** Null unless loads have failed repeatedly. @param applied the last slot of the replica's own rows. */
  failures(applied: Slot): FailedLoads | null {
    const { count, retryAt } = this.#since(applied);
    if (retryAt !== null) return { count, retryAt };
    return count > repeatedFailures ? { count: count - 1 } : null;
  }

  /** True if another load may begin. The first call after a repeated failure starts the pause. */
  mayBegin(applied: Slot, now: Instant): boolean {
    const attempts = this.#since(applied);
    if (attempts.count < repeatedFailures) return true;
    const firstMs = Math.max(1, attempts.pages) * limits.store.snapshotPausePerPageMs;
    const pauseMs = pauseAfter(attempts.count - repeatedFailures, firstMs, limits.store.snapshotPauseMaxMs);
    // The minimum also limits a pause that was stored by a clock that has been set back since.
    const retryAt = Math.min(attempts.retryAt ?? Infinity, Math.ceil(now) + pauseMs);
    if (retryAt !== attempts.retryAt) this.#write({ ...attempts, retryAt });
    return now >= retryAt;
  }

  begin(applied: Slot, snapshotSlot: Slot): void {
    this.#write({ count: this.#since(applied).count + 1, pages: 0, slot: snapshotSlot, retryAt: null });
  }

  pageLoaded(): void {
    this.#write({ ...this.#stored, pages: this.pages + 1 });
  }

  /** Notes that the batches after the snapshot have led to this slot, and that more of them are missing. */
  reached(slot: Slot): void {
    if (slot > this.#stored.slot) this.#write({ ...this.#stored, slot });
  }

  caughtUp(): void {
    this.#known = none;
    this.#sql.all("DROP TABLE IF EXISTS load_attempts");
  }

  #since(applied: Slot): Attempts {
    return applied > this.#stored.slot ? none : this.#stored;
  }

  get #stored(): Attempts {
    this.#known ??= this.#read();
    return this.#known;
  }

  #read(): Attempts {
    const [row] = hasTable(this.#sql, "load_attempts") ? this.#sql.all("SELECT * FROM load_attempts") : [];
    if (row === undefined) return none;
    const retryAt = row["retry_at"] === null ? null : numberIn(row, "retry_at");
    return { count: numberIn(row, "count"), pages: numberIn(row, "pages"), slot: numberIn(row, "slot"), retryAt };
  }

  #write(attempts: Attempts): void {
    const { count, pages, slot, retryAt } = attempts;
    this.#known = attempts;
    this.#sql.all(
      `CREATE TABLE IF NOT EXISTS load_attempts (
         id INTEGER PRIMARY KEY, count INTEGER, pages INTEGER, slot INTEGER, retry_at INTEGER)`,
    );
    this.#sql.all("INSERT OR REPLACE INTO load_attempts VALUES (1, ?, ?, ?, ?)", count, pages, slot, retryAt);
  }
}
