/**
 * The next sequence number of each client session, which keeps the client's writes in order (SPEC X3). A session is
 * deleted some time after its last command. A batch writes one row per session, however many commands it has.
 */
import { numberIn, textIn, type Sql, type SqlRow } from "../../support/storage/sql.ts";
import type { LogTime } from "../../support/brand.ts";
import type { LocalNotes } from "../engine/meta/local-notes.ts";
import type { BeforeChange } from "./earlier-rows.ts";
import type { StoreLimits } from "../shared/store-limits.ts";
import { Sweeper } from "./sweeper.ts";

export interface ClientSession {
  readonly id: string;
  /** The only sequence number that the session's next command may have. */
  readonly next: number;
  /** The last log time at which the session is known. */
  readonly expires: number;
}

export class Sessions {
  readonly #sql: Sql;
  readonly #beforeChange: BeforeChange;
  readonly #lifeMs: number;
  readonly #sweeper: Sweeper;
  /** Changes of the current batch that are not in the table yet. */
  readonly #touched = new Map<string, ClientSession>();
  /** True if the table may have rows. While it is empty, none need to be deleted. */
  #any: boolean;

  constructor(sql: Sql, limits: StoreLimits, exists: boolean, notes: LocalNotes, beforeChange: BeforeChange) {
    this.#sql = sql;
    this.#beforeChange = beforeChange;
    this.#lifeMs = limits.sessionLifeMs;
    this.#sweeper = new Sweeper(sql, notes, {
      name: "sessions",
      expiry: "expires",
      note: "swept-sessions",
      limit: limits.clearedOutcomesPerApply,
      beforeDelete: (id) => beforeChange("session", id),
    });
    this.#any = exists && sql.all("SELECT 1 AS one FROM sessions LIMIT 1").length > 0;
  }

  /** The next sequence: 1 for a session that is unknown or expired. */
  expected(id: string, now: LogTime): number {
    const touched = this.#touched.get(id);
    if (touched !== undefined) return touched.next;
    const stored = this.stored(id);
    return stored === null || stored.expires < now ? 1 : stored.next;
  }

  passed(id: string, sequence: number, now: LogTime): void {
    this.#touched.set(id, { id, next: sequence + 1, expires: now + this.#lifeMs });
  }

  /** Called at the end of every batch. Writes one row per changed session. */
  flush(now: LogTime): void {
    for (const session of this.#touched.values()) this.write(session);
    if (this.#any) this.#sweeper.sweep(now, this.#touched.size);
    this.#touched.clear();
  }

  /** Deletes some expired rows. @returns true if there may be more. */
  sweep(now: LogTime): boolean {
    return this.#any && this.#sweeper.sweep(now, 0);
  }

  write(session: ClientSession): void {
    this.#beforeChange("session", session.id);
    this.#sql.all(
      "INSERT OR REPLACE INTO sessions (id, next, expires) VALUES (?, ?, ?)",
      session.id,
      session.next,
      session.expires,
    );
    this.#any = true;
  }

  /** The row of a session, even if it has expired. */
  stored(id: string): ClientSession | null {
    const [row] = this.#sql.all("SELECT id, next, expires FROM sessions WHERE id = ?", id);
    return row === undefined ? null : sessionIn(row);
  }

  /** The rows after an id in their order, expired ones included. */
  after(id: string, limit: number): readonly ClientSession[] {
    return this.#sql
      .all("SELECT id, next, expires FROM sessions WHERE id > ? ORDER BY id LIMIT ? + 0", id, limit)
      .map(sessionIn);
  }
}

const sessionIn = (row: SqlRow): ClientSession => ({
  id: textIn(row, "id"),
  next: numberIn(row, "next"),
  expires: numberIn(row, "expires"),
});

/** X3: only the expected number is accepted, so that a later command cannot overtake an earlier one that was lost. */
export const isNext = (expected: number, sequence: number): boolean => sequence === expected;
