/**
 * `Sql` on `node:sqlite`, with explicit transactions so that a crash can discard uncommitted writes. The database can
 * be copied, so that a replaced instance continues with its own rows.
 */
import { DatabaseSync, type StatementSync } from "node:sqlite";
import type { Sql, SqlRow, SqlValue } from "../../../src/support/storage/sql.ts";
import { checkPlatformLimits } from "../../support/platform-limits.ts";

/** A write failed because the disk is full or the storage process is gone. */
export class WriteFailed extends Error {}

interface Prepared {
  readonly statement: StatementSync;
  readonly writes: boolean;
}

export class SimSql implements Sql {
  /** The number of writes before the next failure. Null means no limit. */
  #writesLeft: number | null = null;
  #database = new DatabaseSync(":memory:");
  readonly #prepared = new Map<string, Prepared>();
  /** A transaction is open. `BEGIN` is deferred to the first write, because most steps only read. */
  #isOpen = false;
  #hasWritten = false;
  #state = 0;
  #changes = { state: -1, rows: 0 };

  all(statement: string, ...bindings: readonly SqlValue[]): readonly SqlRow[] {
    checkPlatformLimits(statement, bindings);
    const writes = this.#prepared.get(statement)?.writes ?? !/^\s*(SELECT|WITH)\b/.test(statement);
    if (writes) {
      if (this.#writesLeft === 0) throw new WriteFailed("no room is left on this device");
      if (this.#writesLeft !== null) this.#writesLeft -= 1;
      this.#beginToWrite();
    }
    let prepared = this.#prepared.get(statement);
    if (prepared === undefined) {
      prepared = { statement: this.#database.prepare(statement), writes };
      this.#prepared.set(statement, prepared);
    }
    return prepared.statement.all(...bindings) as unknown as readonly SqlRow[];
  }

  /** A number that changes whenever a row may have changed. Callers use it to cache reads. */
  get state(): number {
    return this.#state;
  }

  #beginToWrite(): void {
    this.#state += 1;
    if (!this.#isOpen || this.#hasWritten) return;
    this.#database.exec("BEGIN");
    this.#hasWritten = true;
  }

  begin(): void {
    this.#isOpen = true;
  }
  commit(): void {
    this.#end("COMMIT");
  }
  rollback(): void {
    if (this.#hasWritten) this.#forget();
    this.#end("ROLLBACK");
  }

  #end(how: "COMMIT" | "ROLLBACK"): void {
    if (this.#hasWritten) this.#database.exec(how);
    this.#isOpen = false;
    this.#hasWritten = false;
  }

  /** Runs `work` atomically. @param writes the number of writes after which it fails, or null. */
  transaction<Result>(work: () => Result, writes: number | null): Result {
    // No savepoint is needed: any other error ends the run.
    if (writes === null) return work();
    this.#beginToWrite();
    this.#database.exec("SAVEPOINT work");
    this.#writesLeft = writes;
    try {
      return work();
    } catch (error) {
      this.#database.exec("ROLLBACK TO work");
      this.#forget();
      throw error;
    } finally {
      this.#writesLeft = null;
      this.#database.exec("RELEASE work");
    }
  }

  /** Rows changed by all statements so far. */
  get changes(): number {
    if (this.#changes.state !== this.#state) {
      const [counted] = this.all("SELECT total_changes() AS n");
      this.#changes = { state: this.#state, rows: Number(counted?.["n"] ?? 0) };
    }
    return this.#changes.rows;
  }

  /** The size of the database without its free pages, as the platform reports it. */
  get usedBytes(): number {
    const read = (pragma: string): number => Number(this.#database.prepare(`PRAGMA ${pragma}`).get()?.[pragma]);
    return (read("page_count") - read("freelist_count")) * read("page_size");
  }

  /** Drops every table. */
  wipe(): void {
    this.#forget();
    for (const { name } of this.#tables()) this.#database.exec(`DROP TABLE "${name}"`);
  }

  /** Copies all rows to a new database. */
  copy(): SimSql {
    const copy = new SimSql();
    for (const { name, sql } of this.#tables()) {
      copy.#database.exec(sql);
      const rows = this.#database.prepare(`SELECT * FROM "${name}"`).all();
      const [first] = rows;
      if (first === undefined) continue;
      const insert = copy.#database.prepare(
        `INSERT INTO "${name}" VALUES (${Object.keys(first)
          .map(() => "?")
          .join(", ")})`,
      );
      for (const row of rows) insert.run(...Object.values(row));
    }
    return copy;
  }

  /** Takes over the database of `other`, which must not be used afterwards. */
  become(other: SimSql): void {
    this.#database.close();
    this.#forget();
    this.#database = other.#database;
  }

  /** Gives the database to `successor`, and continues with a copy. */
  leaveTo(successor: SimSql): void {
    const mine = this.#database;
    successor.#database.close();
    successor.#forget();
    this.#database = this.copy().#database;
    this.#forget();
    successor.#database = mine;
  }

  #forget(): void {
    this.#prepared.clear();
    this.#state += 1;
  }

  #tables(): readonly { readonly name: string; readonly sql: string }[] {
    const found = this.#database
      .prepare("SELECT name, sql FROM sqlite_master WHERE type = 'table' AND name NOT LIKE 'sqlite_%' ORDER BY name")
      .all();
    return found.map((row) => ({ name: String(row["name"]), sql: String(row["sql"]) }));
  }
}
