/**
 * Small values that a replica keeps with its store, but that do not follow from the log. They are in no digest and no
 * snapshot, and loading a snapshot deletes them. They must never change the result of a batch (SPEC L3).
 */
import { textIn, type Sql } from "../../../support/storage/sql.ts";

type Name =
  | "availability"
  | "reload"
  | "last-reload"
  | "digest-cursors"
  | "digest-dispute"
  | "values-moved"
  | "wait-list-starts"
  | "sent-attempts"
  | "unfinished-copies"
  | "vote-floor"
  | "freed-revision"
  | "swept-groups"
  | "swept-limits"
  | "swept-outcomes"
  | "swept-sessions";

export class LocalNotes {
  readonly #sql: Sql;
  readonly #exists: boolean;
  readonly #known = new Map<Name, string | null>();

  constructor(sql: Sql, exists: boolean) {
    this.#sql = sql;
    this.#exists = exists;
  }

  get(name: Name): string | null {
    if (this.#exists && !this.#known.has(name)) {
      const [row] = this.#sql.all("SELECT value FROM store_meta WHERE name = ?", name);
      this.#known.set(name, row === undefined ? null : textIn(row, "value"));
    }
    return this.#known.get(name) ?? null;
  }

  /** Without effect while the store has no tables. @param value null deletes the note. */
  set(name: Name, value: string | null): void {
    if (!this.#exists || this.get(name) === value) return;
    this.#known.set(name, value);
    if (value === null) this.#sql.all("DELETE FROM store_meta WHERE name = ?", name);
    else this.#sql.all("INSERT OR REPLACE INTO store_meta (name, value) VALUES (?, ?)", name, value);
  }
}
