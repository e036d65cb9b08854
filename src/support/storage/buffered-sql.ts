/**
 * Buffers the SQL writes of several events (requests or timers of the leader), to commit them together later. The
 * writes reach the tables in order and in one transaction, at the latest before a statement reads a row that they
 * may change. A crash loses the buffered writes, and leaves the tables as they were after an earlier event.
 *
 * A chosen batch is durable by its votes. So outcomes and linearizable reads of a key may leave before the commit, and
 * everything else waits for it (SPEC D1, L5). Until a killed leader has caught up, a `local` read there can miss
 * acknowledged writes.
 */
import type { Sql, SqlRow, SqlValue } from "./sql.ts";

/** The buffer is written when it exceeds this many statements, or this many characters and bytes of bindings. */
const maxStatements = 4096;
const maxBoundCharacters = 1024 * 1024;

export class BufferedSql implements Sql {
  readonly #sql: Sql;
  readonly #atomically: (work: () => void) => void;
  #buffered: { readonly statement: string; readonly bindings: readonly SqlValue[] }[] = [];
  #bound = 0;
  /** The tables that the buffered statements change, with the ids of the changed rows. Null: any row may change. */
  readonly #tables = new Map<string, Set<SqlValue> | null>();
  /** The current event: whether one of its writes is buffered, and whether one has reached the tables. */
  #event: { holds: boolean; wrote: boolean } | null = null;

  /** @param atomically runs a function inside a transaction. */
  constructor(sql: Sql, atomically: (work: () => void) => void) {
    this.#sql = sql;
    this.#atomically = atomically;
  }

  get hasBuffered(): boolean {
    return this.#buffered.length > 0;
  }

  /** Runs one event, inside the caller's transaction. Afterwards its writes are either all buffered or all written. */
  buffer<Result>(turn: () => Result): Result {
    this.#event = { holds: false, wrote: false };
    try {
      const result = turn();
      if (this.#event.wrote) this.flush();
      return result;
    } finally {
      this.#event = null;
    }
  }

  all(statement: string, ...bindings: readonly SqlValue[]): readonly SqlRow[] {
    const table = this.#event === null ? null : changedTable(statement);
    if (this.#event === null || table === null) {
      if (!this.#readsOtherRows(statement, bindings)) this.flush();
      return this.#sql.all(statement, ...bindings);
    }
    this.#event.holds = true;
    this.#noteChange(table, statement, bindings);
    this.#buffered.push({ statement, bindings });
    this.#bound += bindings.reduce<number>((sum, value) => sum + sizeOf(value), 0);
    if (this.#buffered.length > maxStatements || this.#bound > maxBoundCharacters) this.flush();
    return [];
  }

  #noteChange(table: string, statement: string, bindings: readonly SqlValue[]): void {
    const ids = this.#tables.has(table) ? this.#tables.get(table) : new Set<SqlValue>();
    const inserted = ids ? insertedIds(statement, bindings) : null;
    if (!ids || inserted === null) return void this.#tables.set(table, null);
    for (const id of inserted) ids.add(id);
    this.#tables.set(table, ids);
  }

  /**
   * True for a statement that reads only rows that the buffered writes do not change. Each write with an idempotency key
   * looks up its id. If that flushed the previous outcome, the write would wait for a commit.
   */
  #readsOtherRows(statement: string, [id]: readonly SqlValue[]): boolean {
    if (!/^\s*(SELECT|WITH)\b/.test(statement)) {
      if (this.#event !== null) this.#event.wrote = true;
      return false;
    }
    for (const [table, ids] of this.#tables) {
      if (!statement.includes(table)) continue;
      if (ids === null || typeof id !== "string" || ids.has(id) || !readsById.test(statement)) return false;
    }
    return true;
  }

  flush(): void {
    if (this.#buffered.length === 0) return;
    const held = this.#buffered;
    this.#buffered = [];
    this.#bound = 0;
    this.#tables.clear();
    if (this.#event?.holds === true) this.#event.wrote = true;
    const write = (): void => {
      for (const { statement, bindings } of held) this.#sql.all(statement, ...bindings);
    };
    // During an event there is a transaction already.
    if (this.#event === null) this.#atomically(write);
    else write();
  }
}

/** @returns the table, if the statement only changes rows and returns none. No statement uses `RETURNING`. */
const changedTable = (statement: string): string | null =>
  /^\s*(?:INSERT(?: OR [A-Z]+)? INTO|UPDATE|DELETE FROM) (\w+)/.exec(statement)?.[1] ?? null;

const readsById = /^SELECT [\w, ]+ FROM \w+ WHERE id = \?$/;

/** @returns null unless the statement only inserts or replaces rows whose first column is the text `id`. */
function insertedIds(statement: string, bindings: readonly SqlValue[]): readonly SqlValue[] | null {
  const columns = /^INSERT OR REPLACE INTO \w+ \((id, [\w, ]+)\) VALUES [(?, )]+$/.exec(statement)?.[1]?.split(",");
  const ids = columns && bindings.filter((_, at) => at % columns.length === 0);
  return ids?.every((id) => typeof id === "string") === true ? ids : null;
}

const sizeOf = (value: SqlValue): number =>
  typeof value === "string" || value instanceof Uint8Array ? value.length : 0;
