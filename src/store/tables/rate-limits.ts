/**
 * The table `rate_limits`: one row for each name in use, without history or revisions (SPEC K13). A batch writes one row
 * for each name of which it took permits, and none for a refusal. The row of an idle name counts as absent, so replicas
 * may delete it at different times (L2).
 */
import { assert } from "../../support/assert.ts";
import type { LogTime, Revision } from "../../support/brand.ts";
import { parseJson } from "../../support/json/json-shape.ts";
import { limits } from "../../support/limits.ts";
import { Lru } from "../../support/memory/lru.ts";
import { textIn, type SqlRow } from "../../support/storage/sql.ts";
import type { LocalNotes } from "../engine/meta/local-notes.ts";
import type { PendingRows } from "../engine/pending/pending-rows.ts";
import { idleAt, packRateLimit, readRateLimit, standingOf, withEntry, withoutNewest } from "../rate-limits/permits.ts";
import type { RateLimit } from "../rate-limits/permits.ts";
import type { Operation, Outcome } from "../shared/command.ts";
import type { StoreLimits } from "../shared/store-limits.ts";
import type { OfType } from "../shared/variants.ts";
import type { BeforeChange } from "./earlier-rows.ts";
import { Sweeper } from "./sweeper.ts";

interface Position {
  readonly now: LogTime;
  readonly revision: Revision;
}

export class RateLimits {
  readonly #sql: PendingRows;
  readonly #beforeChange: BeforeChange;
  readonly #sweeper: Sweeper;
  /** Changes of the current batch that are not in the table yet. Null: the name was reset. */
  readonly #touched = new Map<string, RateLimit | null>();
  /** Recently used rows. Reading the table would also write the leader's buffered rows early (`buffered-sql.ts`). */
  readonly #cache = new Lru<RateLimit>(limits.rateLimits.rememberedNames / 10);
  /** True if the table may have rows. */
  #any: boolean;

  constructor(sql: PendingRows, own: StoreLimits, exists: boolean, notes: LocalNotes, beforeChange: BeforeChange) {
    this.#sql = sql;
    this.#beforeChange = beforeChange;
    // Deleting an idle row from the table does not affect a pending row of the same name.
    this.#sweeper = new Sweeper(sql.unmerged, notes, {
      name: "rate_limits",
      expiry: "expires",
      note: "swept-limits",
      limit: own.clearedOutcomesPerApply,
      roundMs: limits.rateLimits.sweepRoundMs,
      beforeDelete: (id) => beforeChange("rateLimit", id),
    });
    this.#any = exists && sql.rateLimits.size + sql.unmerged.all("SELECT 1 AS one FROM rate_limits LIMIT 1").length > 0;
  }

  /** K11, K12: takes `cost` permits and up to `extra` more, or none. */
  take(operation: OfType<Operation, "take-permits">, { now, revision }: Position): Outcome {
    const { name, limit, perMs, cost, extra, holdMs } = operation;
    const entries = this.get(name, now)?.entries ?? [];
    const before = standingOf(entries, operation, now);
    if (before.retryAfterMs > 0) return { type: "permits", ...before, reserved: 0, revision };
    const reserved = Math.min(extra, before.remaining - cost);
    // Reserved permits count as if they were used at the last moment at which the client may hand them out.
    const at = reserved > 0 ? now + holdMs : now;
    const after = withEntry(entries, [at, cost + reserved, at + perMs], now);
    this.#touched.set(name, { id: name, limit, perMs, entries: after });
    const remaining = before.remaining - cost - reserved;
    const resetAfterMs = Math.max(before.resetAfterMs, at + perMs - now);
    return { type: "permits", remaining, retryAfterMs: 0, resetAfterMs, reserved, revision };
  }

  /** K17: gives back at most `count` permits. */
  refund({ name, count }: OfType<Operation, "refund-permits">, { now, revision }: Position): Outcome {
    const row = this.get(name, now);
    if (row !== null) {
      const entries = withoutNewest(row.entries, count, now);
      this.#touched.set(name, entries.length === 0 ? null : { ...row, entries });
    }
    return { type: "deleted", existed: row !== null, revision };
  }

  reset(name: string, { now, revision }: Position): Outcome {
    const existed = this.get(name, now) !== null;
    if (existed) this.#touched.set(name, null);
    return { type: "deleted", existed, revision };
  }

  /** @returns null if the name is idle. */
  get(name: string, now: number): RateLimit | null {
    const touched = this.#touched.get(name);
    const row = touched === undefined ? (this.#cache.get(name) ?? this.stored(name)) : touched;
    return row !== null && idleAt(row) > now ? row : null;
  }

  /** Called at the end of every batch. Writes the changed rows, and deletes some idle ones. */
  flush(now: LogTime): void {
    for (const [name, row] of this.#touched) {
      if (row !== null) this.write(row);
      else this.#delete(name);
    }
    this.sweep(now, this.#touched.size);
    this.#touched.clear();
  }

  /** Deletes some idle rows. @returns true if there may be more. */
  sweep(now: LogTime, written = 0): boolean {
    if (!this.#any) return false;
    if (this.#sql.rateLimits.size > 0) this.#sweeper.expectRows();
    return this.#sweeper.sweep(now, written);
  }

  write(row: RateLimit): void {
    this.#beforeChange("rateLimit", row.id);
    const state = JSON.stringify(packRateLimit(row).slice(1));
    // As in the other tables, `expires` is the last log time at which the row counts.
    this.#sql.rateLimits.put([[row.id, idleAt(row) - 1, state]]);
    this.#cache.set(row.id, row);
    this.#any = true;
  }

  #delete(name: string): void {
    this.#beforeChange("rateLimit", name);
    this.#sql.rateLimits.delete([[name]]);
    this.#cache.delete(name);
  }

  /** The row of a name, even if it is idle. */
  stored(id: string): RateLimit | null {
    const pending = this.#sql.rateLimits.find([id]);
    if (pending !== undefined) return pending && rateLimitIn({ id, state: pending[2] });
    const [row] = this.#any ? this.#sql.unmerged.all("SELECT id, state FROM rate_limits WHERE id = ?", id) : [];
    return row === undefined ? null : rateLimitIn(row);
  }

  /** The rows after a name in their order, idle ones included. */
  after(id: string, limit: number): readonly RateLimit[] {
    const statement = "SELECT id, state FROM rate_limits WHERE id > ? ORDER BY id LIMIT ? + 0";
    return this.#any ? this.#sql.all(statement, id, limit).map(rateLimitIn) : [];
  }

  /** The names in use among the next `limit` rows with a prefix. `next` continues the list. */
  page(prefix: string, after: string | null, limit: number, now: number) {
    const exact = after === null ? this.stored(prefix) : null;
    const found = [...(exact === null ? [] : [exact]), ...this.after(after ?? prefix, limit + 1)];
    const rows = found.filter(({ id }) => id.startsWith(prefix));
    const next = rows.length > limit ? (rows[limit - 1]?.id ?? null) : null;
    return { rows: rows.slice(0, limit).filter((row) => idleAt(row) > now), next };
  }
}

function rateLimitIn(row: SqlRow): RateLimit {
  const state = parseJson(textIn(row, "state"));
  const found = Array.isArray(state) ? readRateLimit([textIn(row, "id"), ...(state as readonly unknown[])]) : null;
  assert(found !== null, "K13 the row of a rate limit must be readable");
  return found;
}
